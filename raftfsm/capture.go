package raftfsm

import (
	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/raftfsm/internal/ownership"
	"github.com/ringraft/ringraft/raftfsm/internal/snapshot"
	"github.com/ringraft/ringraft/raftfsm/internal/state"
)

// This file takes snapshots: for Raft, for a backup, and for the first state of a new log.

// Snapshot returns the current state. Persist writes it while later entries are applied. Snapshot
// fails if two snapshots are not released yet, if the log has the records of a restore, or if the state machine has halted.
func (f *FSM) Snapshot() (raft.FSMSnapshot, error) {
	if f.halted != nil {
		return nil, f.halted
	}
	s, err := f.Snapshots().capture(snapshot.ForRaft)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Capture returns the current state for a backup, without the records that a restore is bringing. Any goroutine may call it.
func (f *Snapshots) Capture() (raft.FSMSnapshot, error) {
	s, err := f.capture(snapshot.ForCopy)
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (f *Snapshots) capture(purpose snapshot.Purpose) (*snapshot.Snapshot, error) {
	f.whole.Lock()
	defer f.whole.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unloaded.Load() {
		return nil, ownership.ErrUnloaded
	}
	return f.snapshots.Capture(f.state, f.applied.Load(), purpose)
}

// ahead is added to the index of a state when a new log begins with it. So all indexes of a child are higher than its parent's
// at the split, and the parent's cursors stay valid. One entry of the child holds many of the parent. So ahead must be more than
// a parent can write during a split. After a recovery, it keeps indexes from being used twice.
const ahead = 1 << 32

// CaptureChild is Capture for a group that a change makes. index is the last one of this group's log that the copy
// has, and first the one that it has in the log of the new group.
func (f *Snapshots) CaptureChild(change, copied uint64) (child raft.FSMSnapshot, index, first uint64, err error) {
	s, err := f.capture(snapshot.ForCopy)
	if err != nil {
		return nil, 0, 0, err
	}
	index = s.Index()
	s.MakeChild(change, copied)
	s.SetIndex(index + ahead)
	return s, index, s.Index(), nil
}

// ReviveAt returns the state for a group that goes on from this replica alone, because the others are lost. They may have given
// out versions, ids and sessions that this replica does not know. So new ones begin far ahead. now is in ms since the Unix epoch.
// first is the index that the state has in the group's next log.
func (f *Snapshots) ReviveAt(now int64) (revived raft.FSMSnapshot, first uint64, err error) {
	f.mu.Lock()
	state.Revive(f.state, now)
	f.mu.Unlock()
	s, err := f.capture(snapshot.ForNextLog)
	if err != nil {
		return nil, 0, err
	}
	s.SetIndex(s.Index() + ahead)
	return s, s.Index(), nil
}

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
func (r Reset) FirstIndex() uint64 { return groupop.FloorAbove(0, r.Time+r.LogOffset) + r.Epoch*ahead }

// ResetState returns the empty state of a group that has some slots. The machine must be new.
func (f *Snapshots) ResetState(r Reset, owns func(slot uint16) bool) (raft.FSMSnapshot, error) {
	slots := ownership.AfterReset(r.Epoch, owns)
	f.mu.Lock()
	state.Reset(f.state, slots, r.Time+r.LogOffset, r.Time, r.Number, r.Group)
	f.mu.Unlock()
	s, err := f.capture(snapshot.ForNextLog)
	if err != nil {
		return nil, err
	}
	s.SetIndex(r.FirstIndex())
	return s, nil
}

// MaySnapshot reports whether Raft should take a snapshot now. It must not while the log has the records of a restore. During a split,
// a snapshot would have the records of both halves, for which other nodes may have no room.
func (f *Snapshots) MaySnapshot() bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	s := f.state
	_, logged := s.Restore().Logged()
	return !s.Records().Owned().Following() && !s.Records().Owned().HasForeign() && !logged
}

// SnapshotOutdated reports whether a restart may have no room for Raft's last snapshot. That has records that a split or a restore has
// removed since, or it is much larger than the state and its limit.
func (f *Snapshots) SnapshotOutdated() bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	allowed := max(f.state.Records().Settings().MaxBytes, f.state.Meter().Usage().Total())
	saved := f.snapshots.Saved()
	return f.replacedAt > saved.Index || saved.Bytes > allowed+allowed/8
}
