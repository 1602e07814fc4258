package op

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/data/collection"
)

// The answer of a command on elements, as a Result.

// failed returns the error of a command in the words of the command.
func failed(err error) *Error {
	switch err {
	case collection.ErrJobLost:
		return &Error{Kind: KindFenced, Message: err.Error()}
	case collection.ErrNoMemory:
		return errNoMemory()
	case collection.ErrQueueFull:
		return &Error{Kind: KindQueueFull, Message: err.Error()}
	}
	return &Error{Kind: KindConflict, Field: FieldElement, Message: err.Error()}
}

// FieldElement is the field of an error that a command on elements has found. Its message is the one that Redis gives.
const FieldElement = "element"

// listHeads is how many bytes the encoding adds to a list, at most.
func listHeads(list [][]byte) int { return 1 + 5*(1+len(list)) }

// maxElements is how many elements a read answers with, at most. Each takes up to 100 bytes of memory while the answer is made.
const maxElements = 1 << 20

func answerOf(a collection.Answer, version uint64, v Reader) Result {
	return answerWithin(MaxPayload, a, version, v)
}

// answerWithin encodes an answer, unless it has more than limit bytes.
func answerWithin(limit int, a collection.Answer, version uint64, v Reader) Result {
	size := BytesOf(a.List) + len(a.Value)
	if large, ok := a.Err.(interface{ Size() int }); ok { // the command has only counted the bytes
		size, limit = large.Size(), MaxPayload
	} else if a.Err != nil {
		return Fail(failed(a.Err))
	}
	if size > limit {
		return Fail(errAsksTooMuch(size, limit))
	}
	if err := ReserveAnswer(v, size+len(a.List)*collection.ElementMemory); err != nil {
		return Fail(err)
	}
	res := Result{Found: a.Found, Number: a.Number, Value: a.Value, Version: version}
	if _, writes := v.(Records); writes { // the next change may move it
		res.Value = bytes.Clone(a.Value)
	}
	if a.Shape != collection.Number {
		b := make([]byte, 0, BytesOf(a.List)+listHeads(a.List))
		res.Detail = AppendArray(append(b, byte(a.Shape)), len(a.List))
		for _, e := range a.List {
			if e == nil {
				res.Detail = append(res.Detail, EncodedNil)
			} else {
				res.Detail = AppendBytes(res.Detail, e)
			}
		}
	}
	size = res.Payload()
	if size > limit && v.Switches().Corrected { // with the heads
		return Fail(errAsksTooMuch(size, limit))
	}
	return res
}

func errAsksTooMuch(size, limit int) *Error {
	return Invalid("args", "ask for %d bytes; an answer has %d at most. Ask for a part", size, limit)
}

// maxShape is the greatest number of a shape. Documents, such as clusterop.Stages, begin with a greater one.
const maxShape = 0x7f

// Elements returns the answer of a command on elements.
func (res *Result) Elements() (a collection.Answer, err *Error) {
	a, err = res.ElementsHere()
	for i, e := range a.List {
		if e != nil {
			a.List[i] = append([]byte{}, e...)
		}
	}
	return a, err
}

// ElementsHere returns the same answer. Its list refers to the memory of the result.
func (res *Result) ElementsHere() (a collection.Answer, err *Error) {
	a = collection.Answer{Number: res.Number, Found: res.Found, Value: res.Value}
	if len(res.Detail) == 0 || res.Detail[0] > maxShape { // or there are only Stages
		return a, res.Err
	}
	a.Shape = collection.Shape(res.Detail[0])
	r := NewDecoder(res.Detail[1:])
	if n := r.List("list", len(res.Detail)); n > 0 {
		a.List = make([][]byte, n)
	}
	for i := range a.List {
		if !r.Null() {
			a.List[i] = r.Bytes("element")
		}
	}
	if bad := r.done(); bad != nil {
		return a, Invalid("detail", "%v", bad)
	}
	return a, res.Err
}
