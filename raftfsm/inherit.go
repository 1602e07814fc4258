package raftfsm

import (
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/raftfsm/internal/ownership"
)

// A group that is made by a split begins with a copy of its parent's state. Then it applies its parent's entries, each as the
// command of an entry of its own log. So it has the same state as the parent, including what is not in any record. That ends
// with the entry by which the parent gives up the child's slots.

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
	o := f.state.Records().Owned()
	restore, _ := f.state.Restore().Staged()
	return Lineage{
		Follows: o.Follows, From: o.From, Copy: o.Copy, Split: o.Split, Since: o.Since, Open: o.Open != 0,
		Coming: restore.Restore, Refills: restore.Refills,
	}
}

// Shedding reports whether the state may still have records that a split gives to another group.
func (f *FSM) Shedding() bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.Records().Owned().Shedding()
}

// inherit applies the parent's entries among f.decoder.commands. Other commands do nothing.
func (f *FSM) inherit() ([]op.Result, error) {
	commands := slices.Clone(f.decoder.commands) // f.decoder.commands is reused for those of the parent
	results := make([]op.Result, len(commands))
	for i := range commands {
		o, ok := commands[i].Op.(groupop.Inherit)
		if !ok || !f.state.Records().Owned().Following() {
			results[i] = op.Fail(ownership.ErrFollowing)
			continue
		}
		switch from := f.state.Records().Owned().From; {
		case o.Index <= from: // it comes again
		case o.After > from:
			results[i].Unmet = true // some are missing
		default:
			if err := f.inheritOne(o); err != nil {
				return nil, fmt.Errorf("the parent's entry at index %d: %w", o.Index, err)
			}
		}
		results[i].Number = int64(f.state.Records().Owned().From)
	}
	return results, nil
}

func (f *FSM) inheritOne(o groupop.Inherit) error {
	entry, err := f.decoder.decode(o.Entry)
	if err != nil {
		return err
	}
	f.state.Apply(o.Index, &entry, f.decoder.commands, f.turn)
	if t := f.state.Records(); t.Owned().Following() {
		next := *t.Owned()
		next.From = o.Index
		t.SetOwned(next)
	}
	return nil
}
