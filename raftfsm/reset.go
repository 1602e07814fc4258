package raftfsm

import (
	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op"
)

// A group that is reset knows nothing of its old state, while clients still have its versions, cursors and sessions. So each kind of
// number continues above all that the old group can have given out. See docs/decisions/0122-resets.md.

// A session id has the number of the last reset in its high bits, then the group that has opened it, and then a counter. So the
// child of a split, which has the sessions of its parent, opens none with the same id.
const (
	groupShift = 32
	resetShift = groupShift + 11 // ids of groups go up to 1,024
)

// firstSession returns the id behind which a group's sessions begin.
func firstSession(reset, group uint64) uint64 { return reset<<resetShift | group<<groupShift }

// Reset describes the empty state of a group. It must be the same at all replicas.
type Reset struct {
	Group     uint64
	Number    uint64 // higher than that of all earlier resets in the cluster
	Epoch     uint64 // of the cluster map that has it
	Time      int64  // the cluster time, in ms since the Unix epoch
	LogOffset int64  // what to add to it for the time of log entries
}

// FirstIndex returns the index that the empty state has in the next log. Earlier logs have had less than an entry per µs, and have jumped
// ahead at most once for each epoch.
func (r Reset) FirstIndex() uint64 { return op.FloorAbove(0, r.Time+r.LogOffset) + r.Epoch*ahead }

// ResetState returns the empty state of a group that has some slots. The machine must be new.
func (f *FSM) ResetState(r Reset, owns func(slot uint16) bool) (raft.FSMSnapshot, error) {
	slots := ownership{Split: r.Epoch, Cleared: op.Slots}
	for slot := range uint16(op.Slots) {
		if !owns(slot) {
			slots.Gone[slot/64] |= 1 << (slot % 64)
		}
	}
	f.mu.Lock()
	now := r.Time + r.LogOffset
	f.state.time = now // otherwise the archive would offer the empty state for earlier times
	f.state.skipIDs(now, f.state.raiseVersions(now))
	f.state.Begin()
	op.NoteReset(f.state, r.Time)
	f.state.evictor.endCommand()
	f.state.sessions.SkipIDs(firstSession(r.Number, r.Group))
	f.state.records.setOwnership(slots)
	f.mu.Unlock()
	s, err := f.capture(true)
	if err != nil {
		return nil, err
	}
	s.header.Applied = r.FirstIndex()
	return s, nil
}
