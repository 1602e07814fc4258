package op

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

func (Inherit) Code() Code    { return CodeInherit }
func (Inherit) NumSlots() int { return 0 }
func (o Inherit) AppendTo(b []byte) []byte {
	return appendBytes(appendUint(appendUint(b, o.After), o.Index), o.Entry)
}
func (r *reader) inherit() Op {
	return Inherit{After: r.uint("after"), Index: r.uint("index"), Entry: r.bytes("entry")}
}

// Apply is for groups that are nobody's child any more. A child's state machine applies the entry.
func (o Inherit) Apply(State) Result { return Result{Unmet: true} }

func (o Inherit) Check(Limits) *Error {
	if o.Index <= o.After {
		return Invalid("index", "is %d; it must be higher than after, %d", o.Index, o.After)
	}
	return nil
}

func (Split) Code() Code             { return CodeSplit }
func (Split) NumSlots() int          { return 0 }
func (o Split) Apply(s State) Result { return Result{Unmet: !s.(Target).Split(o)} }

func (o Split) AppendTo(b []byte) []byte {
	b = appendArray(appendUint(appendUint(b, o.Change), o.Child), len(o.Slots))
	for _, run := range o.Slots {
		b = appendUint(appendUint(appendArray(b, 2), uint64(run.First)), uint64(run.Last))
	}
	return b
}

func (r *reader) split() Op {
	o := Split{Change: r.uint("change"), Child: r.uint("child")}
	for range r.list("slots", Slots) {
		r.tuple("run", 2)
		o.Slots = append(o.Slots, SlotRun{r.slot("first"), r.slot("last")})
	}
	return o
}

func (o Split) Check(Limits) *Error {
	if o.Change == 0 || o.Child == 0 || len(o.Slots) == 0 {
		return Invalid("slots", "need a change, a child and at least one run")
	}
	for i, run := range o.Slots {
		if run.Last < run.First || i > 0 && run.First <= o.Slots[i-1].Last {
			return Invalid("slots", "have a run from %d to %d in the wrong order", run.First, run.Last)
		}
	}
	return nil
}

func (EndSplit) Code() Code                 { return CodeEndSplit }
func (EndSplit) NumSlots() int              { return 0 }
func (EndSplit) Check(Limits) *Error        { return nil }
func (o EndSplit) AppendTo(b []byte) []byte { return appendBool(appendUint(b, o.Change), o.Gone) }
func (r *reader) endSplit() Op              { return EndSplit{Change: r.uint("change"), Gone: r.bool("gone")} }

func (o EndSplit) Apply(s State) Result {
	s.(Target).EndSplit(o)
	return Result{}
}
