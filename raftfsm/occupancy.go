package raftfsm

import (
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// A scan with summaries tells the sizes of keys and of the group, so that an undo can check for room. See op.Summary.

func (v *view) Cost(key, value int) int64 { return lru.Cost(key, value) }

// Occupancy returns the bytes that an undo must leave within the group's limit. shrinking says that sweeps have yet to remove flushed or moved
// records, or the pages of removed keys.
func (v *view) Occupancy() (bytes int64, shrinking bool) {
	s := v.state
	next, expires := s.records.cache.NextDeadline()
	hasGhosts := expires && next.Deadline == op.GhostDeadline
	bytes = s.room.committedBytes()
	if s.settings.LongRecords {
		bytes -= s.room.idleLimit() - s.room.limit()
	}
	return bytes, hasGhosts || s.records.flushed != nil || s.records.foreign()
}
