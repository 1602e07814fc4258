package snapshot

import (
	"errors"
	"fmt"
	"sync"

	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/snapfile"
	"github.com/ringraft/ringraft/raftfsm/internal/state"
)

// Set has the snapshots of one state machine that are not released yet. The caller of its methods holds the lock.
type Set struct {
	mu        *sync.RWMutex // the state machine's. It guards the states, the fields below, and the progress of each snapshot
	onCorrupt func(error)

	open  []*Snapshot // perhaps of a state that another one has replaced
	saved Saved
}

// Saved describes Raft's last snapshot.
type Saved struct {
	Index uint64
	Bytes int64 // logical, of its records
}

// NewSet returns an empty set. onCorrupt is called if a state contradicts its digest or its counts.
func NewSet(mu *sync.RWMutex, onCorrupt func(error)) *Set { return &Set{mu: mu, onCorrupt: onCorrupt} }

// Purpose says what a snapshot is for.
type Purpose int

const (
	// ForRaft is the snapshot that shortens the log.
	ForRaft Purpose = iota
	// ForNextLog begins the next log of the same group.
	ForNextLog
	// ForCopy is for a backup or a new group. It lacks the records that a restore is bringing.
	ForCopy
)

// mostSnapshots is how many snapshots can be written at once: one of Raft, and one for a backup or a new group.
const mostSnapshots = 2

// Capture begins a snapshot of a state that has applied an index. No entry may be under way.
func (all *Set) Capture(s *state.State, applied uint64, purpose Purpose) (*Snapshot, error) {
	_, logged := s.Restore().Logged()
	switch {
	case len(*s.Records().Preservers()) == mostSnapshots:
		return nil, fmt.Errorf("%d snapshots are still being written", mostSnapshots)
	case logged && purpose != ForCopy:
		return nil, errors.New("the log has the records of a restore")
	}
	snap := newSnapshot(all, s, applied)
	snap.ofRaft = purpose == ForRaft
	if head, staged := s.Restore().Staged(); staged != nil && purpose != ForCopy {
		snap.stagedHead = head
		snap.staged = newSnapshot(all, staged, applied)
	}
	all.open = append(all.open, snap)
	return snap, nil
}

// Saved returns Raft's last snapshot.
func (all *Set) Saved() Saved { return all.saved }

// NoteReplaced is called when a snapshot replaces a state. The open snapshots of that state alone keep its records from now on.
func (all *Set) NoteReplaced(old *state.State, by snapfile.Header) {
	for _, p := range *old.Records().Preservers() {
		p.(*Snapshot).preserved.Add(old.Records().Cache().Footprint().Held)
	}
	all.saved = Saved{by.Applied, by.Bytes}
}

func (all *Set) noteSaved(h snapfile.Header) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.saved = Saved{h.Applied, h.Bytes}
}

// Abandon frees the records of all open snapshots, which then fail.
func (all *Set) Abandon() {
	for _, s := range all.open {
		for ; s != nil; s = s.staged {
			s.abandoned.Store(true)
			records.Drop(s.records)
		}
	}
}

// MemoryBeside returns the bytes of the replaced states that snapshots still keep.
func (all *Set) MemoryBeside(current *state.State) (held int64) {
	last := current.Records()
	for _, s := range all.open {
		if s.records != current.Records() && s.records != last {
			held += s.records.Cache().Footprint().Held
			last = s.records
		}
	}
	return held
}
