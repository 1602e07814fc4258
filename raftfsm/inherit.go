package raftfsm

import (
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op"
)

// A group that is made by a split begins with a copy of its parent's state. Then it applies its parent's entries, each as the
// command of an entry of its own log. So it has the same state as the parent, including what is not in any record. That ends
// with the entry by which the parent gives up the child's slots.

// ahead is added to the index of a state when a new log begins with it. So all indexes of a child are higher than its parent's
// at the split, and the parent's cursors stay valid. One entry of the child holds many of the parent. So ahead must be more than
// a parent can write during a split. After a recovery, it keeps indexes from being used twice.
const ahead = 1 << 32

var errMade = op.Unavailable("the group is being made")

// follows reports whether the state is still that of the parent.
func (rs *records) follows() bool { return rs.owned.Follows != 0 }

// Lineage is what a group that is made by a split has of its parent.
type Lineage struct {
	Follows uint64 // the change that makes it, 0 if that is done
	From    uint64 // the last index of the parent's log that it has, 0 if that is done
	Copy    uint64 // from which it began
	Split   uint64 // the last change that has divided the group, also that which made it
	Since   uint64 // the index at which that took the slots, in the parent's log
	Open    bool   // it is not decided yet whether the slots are gone
	Coming  uint64 // the restore of which the group has records, or 0
	Refills uint64 // how often these have come
}

// Lineage returns what the group has of its parent.
func (f *FSM) Lineage() Lineage {
	f.mu.RLock()
	defer f.mu.RUnlock()
	o := &f.state.records.owned
	line := Lineage{Follows: o.Follows, From: o.From, Copy: o.Copy, Split: o.Split, Since: o.Since, Open: o.Open != 0}
	if c := f.state.restore.staged; c != nil {
		line.Coming, line.Refills = c.Restore, c.Refills
	}
	return line
}

// CaptureChild is [FSM.Capture] for a group that a change makes. index is the last one of this group's log that the copy
// has, and first the one that it has in the log of the new group.
func (f *FSM) CaptureChild(change, copied uint64) (state raft.FSMSnapshot, index, first uint64, err error) {
	s, err := f.capture(false)
	if err != nil {
		return nil, 0, 0, err
	}
	index = s.header.Applied
	s.header.Applied += ahead
	s.digest -= s.owned.term()
	next := s.owned.ownership
	next.Follows, next.From, next.Copy = change, index, copied
	s.owned = newOwned(next)
	s.digest += s.owned.term()
	return s, index, s.header.Applied, nil
}

// inherit applies the parent's entries among f.commands. Other commands do nothing.
func (f *FSM) inherit() ([]op.Result, error) {
	commands := slices.Clone(f.commands) // f.commands is reused for those of the parent
	results := make([]op.Result, len(commands))
	for i := range commands {
		o, ok := commands[i].Op.(op.Inherit)
		if !ok || !f.state.records.follows() {
			results[i] = op.Fail(errMade)
			continue
		}
		switch from := f.state.records.owned.From; {
		case o.Index <= from: // it comes again
		case o.After > from:
			results[i].Unmet = true // some are missing
		default:
			if err := f.inheritOne(o); err != nil {
				return nil, fmt.Errorf("the parent's entry at index %d: %w", o.Index, err)
			}
		}
		results[i].Number = int64(f.state.records.owned.From)
	}
	return results, nil
}

func (f *FSM) inheritOne(o op.Inherit) error {
	entry, err := f.decode(o.Entry)
	if err != nil {
		return err
	}
	f.state.records.feed.Begin(o.Index)
	f.state.apply(&entry, f.commands, f.turn)
	if f.state.records.follows() {
		next := f.state.records.owned
		next.From = o.Index
		f.state.records.sum += next.term() - f.state.records.owned.term()
		f.state.records.owned = next
	}
	return nil
}
