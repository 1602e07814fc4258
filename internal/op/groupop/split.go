package groupop

import "github.com/ringraft/ringraft/internal/op"

// These operations divide a group. The parent keeps some of its slots, and the child gets the others. See
// docs/decisions/0048-splits.md.

// Inherit gives a group that is being made the next entry of its parent's log. After is the index of the entry before,
// as far as the child has got any. Result: Number is the index of the last entry that the child has.
type Inherit struct {
	After, Index uint64
	Entry        []byte
}

// Split takes slots away from the parent. The child applies it, too, and has just these slots from then on. Result: Unmet
// if a transaction has locked keys, or another split is not over. Then nothing has changed.
type Split struct {
	Change, Child uint64 // the id of the change in the cluster map, and of the new group
	Slots         []SlotRun
}

// SlotRun is a run of slots.
type SlotRun struct {
	First uint16 `codec:"first"`
	Last  uint16 `codec:"last"`
}

// EndSplit tells the parent whether the slots are gone for good. If not, it serves them again.
type EndSplit struct {
	Change uint64
	Gone   bool
}

func (Inherit) Code() op.Code { return op.CodeInherit }
func (Inherit) NumSlots() int { return 0 }
func (o Inherit) AppendTo(b []byte) []byte {
	return op.AppendBytes(op.AppendUint(op.AppendUint(b, o.After), o.Index), o.Entry)
}
func decodeInherit(r *op.Decoder) op.Op {
	return Inherit{After: r.Uint("after"), Index: r.Uint("index"), Entry: r.Bytes("entry")}
}

// Apply is for groups that are nobody's child any more. A child's state machine applies the entry.
func (o Inherit) Apply(op.State) op.Result { return op.Result{Unmet: true} }

func (o Inherit) Check(op.Limits) *op.Error {
	if o.Index <= o.After {
		return op.Invalid("index", "is %d; it must be higher than after, %d", o.Index, o.After)
	}
	return nil
}

func (Split) Code() op.Code                { return op.CodeSplit }
func (Split) NumSlots() int                { return 0 }
func (o Split) Apply(s op.State) op.Result { return op.Result{Unmet: !s.(Target).Split(o)} }

func (o Split) AppendTo(b []byte) []byte {
	b = op.AppendArray(op.AppendUint(op.AppendUint(b, o.Change), o.Child), len(o.Slots))
	for _, run := range o.Slots {
		b = op.AppendUint(op.AppendUint(op.AppendArray(b, 2), uint64(run.First)), uint64(run.Last))
	}
	return b
}

func decodeSplit(r *op.Decoder) op.Op {
	o := Split{Change: r.Uint("change"), Child: r.Uint("child")}
	for range r.List("slots", op.Slots) {
		r.Tuple("run", 2)
		o.Slots = append(o.Slots, SlotRun{r.Slot("first"), r.Slot("last")})
	}
	return o
}

func (o Split) Check(op.Limits) *op.Error {
	if o.Change == 0 || o.Child == 0 || len(o.Slots) == 0 {
		return op.Invalid("slots", "need a change, a child and at least one run")
	}
	for i, run := range o.Slots {
		if run.Last < run.First || i > 0 && run.First <= o.Slots[i-1].Last {
			return op.Invalid("slots", "have a run from %d to %d in the wrong order", run.First, run.Last)
		}
	}
	return nil
}

func (EndSplit) Code() op.Code              { return op.CodeEndSplit }
func (EndSplit) NumSlots() int              { return 0 }
func (EndSplit) Check(op.Limits) *op.Error  { return nil }
func (o EndSplit) AppendTo(b []byte) []byte { return op.AppendBool(op.AppendUint(b, o.Change), o.Gone) }
func decodeEndSplit(r *op.Decoder) op.Op {
	return EndSplit{Change: r.Uint("change"), Gone: r.Bool("gone")}
}

func (o EndSplit) Apply(s op.State) op.Result {
	s.(Target).EndSplit(o)
	return op.Result{}
}
