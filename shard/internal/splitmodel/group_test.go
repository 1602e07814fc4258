package splitmodel

import "fmt"

// slot is what the state of a group says of the model's slot. It has the fields of raftfsm's ownership.
type slot struct {
	exists        bool
	follows, from uint8 // the change that makes the group, and the last entry of its parent that it has
	split         uint8 // the last change that has taken slots away
	open          bool  // it is not known yet whether they are gone for good
	leaving       bool  // the slot is one of them
	gone          bool

	plain, numbered uint8  // how often each write was done
	answers         writes // that sessions keep
}

// made reports whether a child has its slots.
func (o *slot) made() bool { return o.exists && o.follows == 0 }

func (o *slot) serves() bool { return o.made() && !o.gone }

func (o *slot) shows(w writes) bool {
	return (w&plainWrite == 0 || o.plain > 0) && (w&(firstNumber|otherNumber) == 0 || o.numbered > 0)
}

// writes are a set of writes. The second one has a number in a session. A client that was refused may give it another one.
type writes uint8

const (
	plainWrite writes = 1 << iota
	firstNumber
	otherNumber
)

// entry is an entry of a group's log.
type entry struct {
	kind   kind
	change uint8
	slot   bool // takeAway: it takes the slot; endSplit: the slots are gone for good
}

type kind uint8

const (
	writePlain kind = iota + 1
	writeFirst
	writeOther
	takeAway  // groupop.Split
	endSplit  // groupop.EndSplit
	sweepAway // removes records of slots that are gone
)

func (e entry) String() string {
	switch e.kind {
	case takeAway:
		return fmt.Sprintf("the split of change %d, which takes the slot: %t", e.change, e.slot)
	case endSplit:
		return fmt.Sprintf("the end of the split of change %d, whose slots are gone: %t", e.change, e.slot)
	}
	return map[kind]string{
		writePlain: "a write without a number", writeFirst: "a write with a number",
		writeOther: "the same write with another number", sweepAway: "a sweep",
	}[e.kind]
}

// copyOf returns the state with which the child of a change begins.
func (m *model) copyOf(parent slot, c int, index uint8) slot {
	parent.follows, parent.from = uint8(c), index
	if m.fault == sessionsForgotten {
		parent.answers = 0
	}
	return parent
}

// apply does what raftfsm does with an entry.
func (m *model) apply(o *slot, e entry) {
	switch e.kind {
	case writePlain, writeFirst, writeOther:
		m.write(o, writes(1)<<(e.kind-writePlain))
	case takeAway:
		m.split(o, e)
	case endSplit:
		if !o.open || o.split != e.change && m.fault != anyEnd {
			return
		}
		if !e.slot && (o.leaving || m.fault == allReturned) {
			o.gone = false
		}
		o.open, o.leaving = false, false
	case sweepAway:
		if o.gone && (!o.open || m.fault == sweptEarly) {
			o.plain, o.numbered = 0, 0
		}
	}
}

func (m *model) write(o *slot, w writes) {
	switch {
	case o.gone && m.fault != routerOnly, o.answers&w != 0:
	case w == plainWrite:
		o.plain++
	default:
		o.numbered++
		o.answers |= w
	}
}

func (m *model) split(o *slot, e entry) {
	if o.open && m.fault != splitWhileOpen || e.change <= o.split && m.fault != oldSplit {
		return
	}
	o.split = e.change
	if o.follows == e.change {
		o.follows, o.from, o.gone = 0, 0, !e.slot
	} else {
		o.open, o.leaving, o.gone = true, e.slot, o.gone || e.slot
	}
}
