package ownership

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
)

// Slots says which slots a group has.
type Slots struct {
	// Follows is the change that makes this group. Until that is done, the group only takes over entries of
	// its parent. From is the index of the last one in the parent's log. Otherwise both are 0.
	Follows, From uint64
	// Copy tells apart the copies of the parent from which a child can begin.
	Copy uint64
	// Split is the last change that has taken slots from this group. Open is 1 until it is known whether
	// they are gone for good.
	Split, Open uint64
	// Since is the index at which the last split has taken the slots, in the parent's log.
	Since uint64
	// Cleared is the first slot that may hold records of a slot that is gone.
	Cleared uint64
	Gone    Set
	Leaving Set // the slots that the last split has taken
}

// Set has a bit for each slot.
type Set [op.Slots / 64]uint64

func (s *Set) Has(slot uint16) bool { return s[slot/64]&(1<<(slot%64)) != 0 }

func SetOf(runs []groupop.SlotRun) (s Set) {
	for _, run := range runs {
		for slot := int(run.First); slot <= int(run.Last); slot++ {
			s[slot/64] |= 1 << (slot % 64)
		}
	}
	return s
}

// followsNothing is Follows of an unloaded state. No change has this id.
const followsNothing = math.MaxUint64

// A group that follows refuses all operations with one of these errors.
var (
	ErrUnloaded  = op.Unavailable("the group is loading its records")
	ErrFollowing = op.Unavailable("the group is being made")
)

// Unloaded returns the slots of a state that has dropped its records. It serves none.
func Unloaded() Slots { return Slots{Follows: followsNothing} }

// AfterReset returns the slots of an empty group.
func AfterReset(epoch uint64, owns func(slot uint16) bool) Slots {
	slots := Slots{Split: epoch, Cleared: op.Slots}
	for slot := range uint16(op.Slots) {
		if !owns(slot) {
			slots.Gone[slot/64] |= 1 << (slot % 64)
		}
	}
	return slots
}

// AfterSplit returns the slots behind a groupop.Split at an index. The child keeps those that the parent gives up.
func (o Slots) AfterSplit(split groupop.Split, index uint64) Slots {
	moving := SetOf(split.Slots)
	o.Split = split.Change
	o.Since = index
	o.Cleared = 0
	if o.Follows == split.Change {
		o.Follows = 0
		o.From = 0
		for i := range moving {
			o.Gone[i] = ^moving[i]
		}
		return o
	}
	o.Leaving = moving
	o.Open = 1
	for i := range moving {
		o.Gone[i] |= moving[i]
	}
	return o
}

// Suspended returns the slots of a group that serves nobody during a restore. That is an open split of all slots.
func (o Slots) Suspended(restore uint64) Slots {
	o.Split = restore
	o.Since = 0
	o.Open = 1
	for i := range o.Gone {
		o.Leaving[i] = ^o.Gone[i]
		o.Gone[i] = math.MaxUint64
	}
	return o
}

// Decided returns the slots at the end of an open split.
func (o Slots) Decided(gone bool) Slots {
	if !gone {
		o.Gone = o.goneForGood()
	}
	o.Open = 0
	o.Leaving = Set{}
	return o
}

// goneForGood returns the slots that other groups have.
func (o *Slots) goneForGood() Set {
	gone := o.Gone
	for i := range gone {
		gone[i] &^= o.Leaving[i]
	}
	return gone
}

// Term is the part of the digest for the slots.
func (o *Slots) Term() uint64 {
	if *o == (Slots{}) {
		return 0
	}
	var memory [2 * op.Slots / 8]byte
	sets := memory[:0]
	for _, set := range []*Set{&o.Gone, &o.Leaving} {
		for _, word := range set {
			sets = binary.BigEndian.AppendUint64(sets, word)
		}
	}
	return digest.Term(digest.Ownership|o.Open<<8|o.Cleared<<16, o.Follows, o.From, o.Copy, o.Split, xxhash.Sum64(sets)^o.Since)
}

// Misses returns why the group does not have the slots of an operation, or nil. This try has done nothing then. It is
// not known yet who has them, or the caller's map is old.
func (o *Slots) Misses(hash op.Hash, routed op.Routed) *op.Error {
	_, suspends := routed.(groupop.Suspend) // the group may be suspended already, and its first answer was lost
	_, ends := routed.(op.EndTxns)          // the group may have decided them before it was divided
	if suspends || ends {
		return nil
	}
	for i := range routed.NumSlots() {
		if slot := hash.SlotAt(routed, i); o.Gone.Has(slot) {
			return op.Unavailable("slot %d is moving to another group, or gets the records of a backup", slot)
		}
	}
	return nil
}

// Serves reports whether reads of a slot can be answered.
func (o *Slots) Serves(slot uint16) bool {
	return o.Follows == 0 && (o.Split == 0 || !o.Gone.Has(slot))
}

// RefusalOf returns why a read cannot be answered, or nil.
func (o *Slots) RefusalOf(hash op.Hash, read op.Read) *op.Error {
	switch {
	case o.Follows == followsNothing:
		return ErrUnloaded
	case o.Follows != 0:
		return ErrFollowing
	case o.Split != 0:
		return o.Misses(hash, read)
	}
	return nil
}

// Following reports whether the state is still that of the parent.
func (o *Slots) Following() bool { return o.Follows != 0 }

// HasForeign reports whether there may be records of slots that are gone.
func (o *Slots) HasForeign() bool { return o.Split != 0 && o.Open == 0 && o.Cleared < op.Slots }

// Shedding reports whether there may be records that a split gives to another group.
func (o *Slots) Shedding() bool { return o.Following() || o.Open != 0 || o.HasForeign() }

// Shed returns the slots whose keys count for another group, or nil. splitIsDone adds those of an open split.
func (o *Slots) Shed(splitIsDone bool) *Set {
	if !o.Shedding() {
		return nil
	}
	slots := o.goneForGood()
	if splitIsDone {
		for i := range slots {
			slots[i] |= o.Leaving[i]
		}
	}
	return &slots
}

// Check refuses an ownership that no state machine writes.
func (o *Slots) Check() error {
	if o.Open > 1 || o.Cleared > op.Slots || o.Follows == 0 && o.From != 0 {
		return fmt.Errorf("an ownership with open %d, cleared %d, from %d", o.Open, o.Cleared, o.From)
	}
	return nil
}
