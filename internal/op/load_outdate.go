package op

import "bytes"

// OutdateLoads does to the load leases under a prefix what a delete of their keys would do. It changes no key.
type OutdateLoads struct {
	Slots  []uint16 // as in Flush
	Prefix []byte
}

func (OutdateLoads) Code() Code          { return CodeOutdateLoads }
func (o OutdateLoads) NumSlots() int     { return len(o.Slots) }
func (o OutdateLoads) Slot(i int) uint16 { return o.Slots[i] }

func (o OutdateLoads) Check(l Limits) *Error {
	if len(o.Slots) == 0 {
		return Invalid("slots", "there are none")
	}
	return checkPrefix("prefix", o.Prefix, l)
}

func (o OutdateLoads) AppendTo(b []byte) []byte {
	return AppendBytes(AppendSlotBitmap(b, o.Slots), o.Prefix)
}

func (r *Decoder) outdateLoads() Op {
	return OutdateLoads{Slots: r.SlotBitmap(), Prefix: r.Bytes("prefix")}
}

// Covers takes a [LeasedPrefix]. A lease has only the beginning of its key, so a very long prefix can cover too many.
func (o OutdateLoads) Covers(leased []byte) bool {
	return bytes.HasPrefix(leased, leasedPart(o.Prefix))
}

func (o OutdateLoads) Apply(s State) Result {
	s.(Group).OutdateLoads(o)
	return Result{}
}
