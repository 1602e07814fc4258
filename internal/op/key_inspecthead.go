package op

import (
	"cmp"
	"encoding/binary"
)

// HeadBytes is how many bytes of a value a head has at another node. They hold a counter, the token of a lock, or the type and the
// deadlines of a collection.
const HeadBytes = MaxLockToken

// InspectHead is a [Get] with Inspect that leaves out a value of over Most bytes. Result: as of that, but Next has eight more bytes, with
// the length of the value. If it is left out, Value is as [Record.Head] returns it.
type InspectHead struct {
	Key  []byte
	Most int64 // at least HeadBytes
}

func (InspectHead) Code() Code               { return CodeInspectHead }
func (InspectHead) NumSlots() int            { return 1 }
func (o InspectHead) KeyAt(Hash, int) []byte { return o.Key }

func (o InspectHead) Check(l Limits) *Error {
	if o.Most > inspectedBytes {
		return Invalid("most", "is %d; the limit is %d", o.Most, inspectedBytes)
	}
	return cmp.Or(l.CheckKey(o.Key), CheckAtLeast("most", o.Most, HeadBytes))
}

func (o InspectHead) AppendTo(b []byte) []byte { return AppendInt(AppendBytes(b, o.Key), o.Most) }

func (r *Decoder) inspectHead() Op { return InspectHead{Key: r.Bytes("key"), Most: r.Int("most")} }

func (o InspectHead) Read(v View) Result {
	rec, found := v.Peek(o.Key)
	length := rec.flatLength()
	if int64(length) > max(o.Most, HeadBytes) {
		rec = rec.Head()
	}
	res := inspected(v.Load(rec), found, v.Now())
	if !found && v.HasLease(o.Key) {
		res.Number = InspectedLease
	}
	res.Next = binary.BigEndian.AppendUint64(res.Next, uint64(length))
	return res
}

// Head returns a record whose value has over HeadBytes without that value. A collection keeps the first HeadBytes of its root.
func (r Record) Head() Record {
	if r.Tree {
		r.Value = r.Value[:HeadBytes:HeadBytes]
	} else {
		r.Value = nil
	}
	r.Compressed = false
	return r
}
