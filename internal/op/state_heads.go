package op

import "bytes"

// An operation looks a record up in two steps. The head tells its version, deadline, type and length, and costs no memory. Only an
// operation that uses the value loads it. Lookup takes both steps. See docs/decisions/0124-heads.md.

// loadPart is load for the bytes from a position on and before another. The result keeps no other bytes of a decoded value in memory.
func loadPart(v Reader, head Record, from, to int) Record {
	if !head.Compressed {
		head.Value = head.Value[from:to:to]
		return v.Load(head)
	}
	rec := v.Load(head)
	if len(rec.Value) > to-from { // a damaged value is empty
		rec.Value = bytes.Clone(rec.Value[from:to])
	}
	return rec
}

// unreservedAnswer is how many bytes a read may load without asking its reader.
const unreservedAnswer = 64 << 10

// ReserveAnswer must be called before a read loads the values of its answer.
func ReserveAnswer(v Reader, bytes int) *Error {
	if bytes <= unreservedAnswer {
		return nil
	}
	reader, counts := v.(Reserver)
	if counts && !reader.Reserve(bytes) {
		return errNoMemory()
	}
	return nil
}

func errNoMemory() *Error {
	return &Error{Kind: KindOutOfMemory, Message: "there is no memory for the answer"}
}

// typeByte returns the type of a collection as a result has it. It does not refer to the head's memory.
func typeByte(head Record) []byte { return []byte{head.Value[0]} }
