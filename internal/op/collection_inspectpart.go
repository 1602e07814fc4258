package op

import (
	"cmp"
	"encoding/binary"
)

// InspectPart is a [Get] with Inspect for a record that fits into no message: a page or the root of a collection. Result: as of that, but
// Value has up to 4 MiB from the position From on. Next has eight more bytes, with the length of the whole value.
type InspectPart struct {
	Key  []byte
	From int64
}

// inspectedBytes is how much of a value the result has, at most.
const inspectedBytes = 4 << 20

func (InspectPart) Code() Code               { return CodeInspectPart }
func (InspectPart) NumSlots() int            { return 1 }
func (o InspectPart) KeyAt(Hash, int) []byte { return o.Key }

func (o InspectPart) Check(l Limits) *Error {
	return cmp.Or(l.CheckKey(o.Key), CheckAtLeast("from", o.From, 0))
}

func (o InspectPart) AppendTo(b []byte) []byte { return AppendInt(AppendBytes(b, o.Key), o.From) }

func (r *Decoder) inspectPart() Op { return InspectPart{Key: r.Bytes("key"), From: r.Int("from")} }

func (o InspectPart) Read(v View) Result {
	rec, found := v.Lookup(o.Key)
	length := int64(len(rec.Value))
	from := min(max(o.From, 0), length)
	rec.Value = rec.Value[from:min(from+inspectedBytes, length)]
	res := inspected(rec, found, v.Now())
	res.Next = binary.BigEndian.AppendUint64(res.Next, uint64(length))
	return res
}
