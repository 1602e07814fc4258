package state

import (
	"bytes"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/ownership"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
)

// After a reset, a recovery or a restore, clients may have versions, cursors and sessions that the state does not know. So each kind of
// number continues above all that the group can have given out. See docs/decisions/0122-resets.md.

// A session id has the number of the last reset in its high bits, then the group that has opened it, and then a counter. So the
// child of a split, which has the sessions of its parent, opens none with the same id.
const (
	groupShift = 32
	resetShift = groupShift + 11 // ids of groups go up to 1,024
)

// firstSession returns the id behind which a group's sessions begin.
func firstSession(reset, group uint64) uint64 { return reset<<resetShift | group<<groupShift }

// Reset fills a new state. now is in log time, and clusterTime is the same instant without the offset.
func Reset(s *State, slots ownership.Slots, now, clusterTime int64, number, group uint64) {
	s.records.Clock().Set(now) // otherwise the archive would offer the empty state for earlier times
	skipIDs(s, now)
	s.evictor.Begin()
	txnop.NoteReset(s, clusterTime)
	s.evictor.End()
	s.sessions.SkipIDs(firstSession(number, group))
	s.records.SetOwned(slots)
}

// sessionsAhead is how many sessions the lost replicas may have opened that this one does not know.
const sessionsAhead = 1 << 24

// Revive lets a state go on alone, because the other replicas are lost. now is in ms since the Unix epoch.
func Revive(s *State, now int64) {
	skipIDs(s, now)
	s.sessions.SkipIDs(s.sessions.Opened() + sessionsAhead)
	if c := s.restore.staged; c != nil && c.state != nil {
		c.log = nil // the next log lacks the records of the restore, so the snapshot has them
		c.state.records.Dictionaries().StoreRestored()
	}
}

// skipIDs raises all later versions, and the ids of events, jobs and entries of streams. It looks at all records of the group.
func skipIDs(s *State, now int64) {
	floor := groupop.FloorAbove(slices.Max(s.records.Versions()[:]), now+s.Clock().LogOffset)
	for slot := range uint16(op.Slots) {
		s.Raise(slot, floor)
	}
	keys := keysWithIDs(s.records)
	s.evictor.Begin()
	groupop.SetFloor(s, floor)
	for _, key := range keys {
		if !s.Locked(key) { // a prepared transaction has its next pages already
			s.evictor.Begin()
			op.SkipIDs(s, key, now, floor)
		}
	}
	s.evictor.End()
}

func keysWithIDs(t *records.Table) (keys [][]byte) {
	collect := func(r lru.Ref) {
		if records.Record(r.Item).Tree && groupop.CountsIDs(r.Value) {
			keys = append(keys, bytes.Clone(r.Key))
		}
	}
	for slot := range uint16(op.Slots) {
		if !t.Owned().Gone.Has(slot) {
			records.WalkSlot(t, slot, collect)
		}
	}
	slices.SortFunc(keys, bytes.Compare) // the order of a walk differs between replicas
	return keys
}
