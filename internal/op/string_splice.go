package op

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/data/collection"
)

// Splice writes Part into the value at Key. The rest of the value stays, and so do its time to live and
// its protection. A gap before Part is filled with zeros. A key that does not exist has an empty value.
// Result: Number is the new length; Version; Found reports whether the key existed; with a Mask, Value
// has the old bytes at the place of Part.
type Splice struct {
	Key  []byte
	At   int64 // the position of Part; -1 is the end of the value
	Part []byte
	Mask []byte // if there is one, only these bits of Part are written; it is as long as Part
	Max  int64  // the maximum length of the new value, up to [Limits.MaxString]
}

// AtEnd is the position of a part that is appended.
const AtEnd = -1

func (Splice) Code() Code               { return CodeSplice }
func (Splice) NumSlots() int            { return 1 }
func (o Splice) KeyAt(Hash, int) []byte { return o.Key }
func (o Splice) ValueBytes() int        { return len(o.Part) + len(o.Mask) }

func (o Splice) Check(l Limits) *Error {
	switch err := l.CheckKey(o.Key); {
	case err != nil:
		return err
	case o.Max < 1 || o.Max > int64(l.MaxString()):
		return Invalid("max", "is %d; it must lie between 1 and %d (setting max-value-bytes)", o.Max, l.MaxString())
	case o.At < AtEnd || o.At > o.Max-int64(len(o.Part)):
		return Invalid("at", "is %d; a part of %d bytes does not fit there, since a value has at most %d", o.At, len(o.Part), o.Max)
	case len(o.Mask) != 0 && len(o.Mask) != len(o.Part):
		return Invalid("mask", "has %d bytes; the part has %d", len(o.Mask), len(o.Part))
	}
	return nil
}

func (o Splice) AppendTo(b []byte) []byte {
	b = AppendBytes(AppendInt(AppendBytes(b, o.Key), o.At), o.Part)
	return AppendInt(AppendBytes(b, o.Mask), o.Max)
}

func (r *Decoder) splice() Op {
	return Splice{Key: r.Bytes("key"), At: r.Int("at"), Part: r.Bytes("part"), Mask: r.Bytes("mask"), Max: r.Int("max")}
}

// Apply checks the operation once more: a log must not hold a position that no value can have.
func (o Splice) Apply(s State) Result { return o.apply(s) }

// position returns that of Part in a string of a length.
func (o *Splice) position(length int) int {
	if o.At == AtEnd {
		return length
	}
	return int(o.At)
}

func (o Splice) apply(s Records) Result {
	if err := o.Check(Limits{MaxValue: MaxValueLimit}); err != nil {
		return Fail(err)
	}
	rec, found := s.Lookup(o.Key)
	if rec.isCollection() {
		return Fail(ErrWrongType)
	}
	at := o.position(rec.Length())
	end := at + len(o.Part)
	state, inLog := s.(State)
	paged := inLog && writesPages(state, o.Key, rec, end)
	limit := o.Max
	if !paged {
		limit = min(limit, MaxValueLimit)
	}
	if size := max(end, rec.Length()); int64(size) > limit {
		return o.tooLong(size, limit)
	}
	if paged {
		text := draftString(state, o.Key, rec)
		return text.store(state, o.Key, rec, o.writeTo(text, found))
	}
	value := s.Draft(o.Key, rec.Value, at, max(end, len(rec.Value)))
	res := Result{Found: found, Number: int64(len(value))}
	if len(o.Mask) > 0 {
		res.Value = bytes.Clone(value[at:end])
	}
	o.writeOver(value[at:end])
	rec.Value = value
	return StoreResult(s, o.Key, rec, res)
}

func (Splice) tooLong(size int, limit int64) Result {
	return Fail(Invalid("value", "would have %d bytes; the limit is %d", size, limit))
}

// writeTo does the operation on a string in parts. found says whether its key exists.
func (o *Splice) writeTo(text collection.Parts, found bool) Result {
	res := Result{Found: found}
	at, part := o.position(text.Len()), o.Part
	if len(o.Mask) > 0 {
		res.Value = copyPart(text, at, at+len(part))
		part = bytes.Clone(res.Value)
		o.writeOver(part)
	}
	res.Number = int64(max(text.Len(), at+len(part)))
	text.Write(at, part)
	return res
}

// writeOver writes Part over the bytes that are at its place.
func (o Splice) writeOver(old []byte) {
	if len(o.Mask) == 0 {
		copy(old, o.Part)
	}
	for i, mask := range o.Mask {
		old[i] = old[i]&^mask | o.Part[i]&mask
	}
}
