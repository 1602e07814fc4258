package raftfsm

import (
	"slices"

	"github.com/ringraft/ringraft/op"
)

// A replica remembers the last flushes that it has applied, for the archive. That is no part of the group's state.

// maxFlushes is how many flushes a replica remembers.
const maxFlushes = 256

// Flush describes an op.Flush or an op.NoteFlush in a group's log.
type Flush struct {
	Index     uint64
	Databases uint16 // bit n stands for database n
	KeyByKey  bool   // it is an op.NoteFlush, so some keys may stay
	// Keys has how many keys each of the databases had. It is nil if that is not known.
	Keys []int64
}

// flushLog has all flushes behind the index forgotten, in their order.
type flushLog struct {
	flushes   []Flush
	forgotten uint64
}

// NoteFlush applies the operation of this name.
func (s *state) NoteFlush(o op.NoteFlush) {
	s.flushes.logFlush(Flush{Databases: o.Databases, KeyByKey: true})
}

func (fl *flushes) logFlush(flush Flush) {
	if fl.records.follows() { // the entry is in the log of the parent
		return
	}
	flush.Index = fl.records.feed.next.Index
	_, counts := fl.records.countKeys()
	flush.Keys = make([]int64, len(counts))
	for db := range counts {
		if includesClass(flush.Databases, db) {
			flush.Keys[db] = counts[db].Keys
		}
	}
	log := &fl.records.feed.flushLog
	if len(log.flushes) == maxFlushes {
		log.forgotten = log.flushes[0].Index
		log.flushes = log.flushes[1:]
	}
	log.flushes = append(log.flushes, flush)
}

// Flushes returns all that were applied behind an index. That index is at least after. Nobody may change their Keys.
func (f *FSM) Flushes(after uint64) (flushes []Flush, behind uint64) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	log := &f.state.records.feed.flushLog
	behind = max(after, log.forgotten, f.restored.Load())
	return slices.DeleteFunc(slices.Clone(log.flushes), func(flush Flush) bool { return flush.Index <= behind }), behind
}
