package raftfsm

import (
	"bytes"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// raiseVersions lets all later versions be higher than those that the group may have forgotten, and returns their floor. now is in ms
// since the Unix epoch.
func (s *state) raiseVersions(now int64) (floor uint64) {
	floor = op.FloorAbove(slices.Max(s.records.versions[:]), now+s.Clock().LogOffset)
	for slot := range uint16(op.Slots) {
		s.Raise(slot, floor)
	}
	return floor
}

// skipIDs does the same for the ids of events, jobs and entries of streams. It looks at all records of the group.
func (s *state) skipIDs(now int64, floor uint64) {
	var keys [][]byte
	for slot := range uint16(op.Slots) {
		for rank, more := uint64(0), !s.records.owned.Gone.has(slot); more; more = rank > 0 {
			rank = s.records.cache.Walk(slot, rank, pieceBytes, func(r lru.Ref) {
				if (r.Kind == uint8(op.TreeKind) || r.Kind == uint8(op.QueueKind)) && op.CountsIDs(r.Value) {
					keys = append(keys, bytes.Clone(r.Key))
				}
			})
		}
	}
	slices.SortFunc(keys, bytes.Compare) // the order of a walk differs between replicas
	s.Begin()
	op.SetFloor(s, floor)
	for _, key := range keys {
		if !s.Locked(key) { // a prepared transaction has its next pages already
			s.Begin()
			op.SkipIDs(s, key, now, floor)
		}
	}
	s.evictor.endCommand()
}
