package raftfsm

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
)

// A replica remembers the last flushes that it has applied, for the archive. That is no part of the group's state.

// maxFlushes is how many flushes a replica remembers.
const maxFlushes = 256

// Flush describes an op.Flush or an op.NoteFlush in a group's log.
type Flush struct {
	Index     uint64
	Databases uint16 // as in op.Flush
	KeyByKey  bool   // it is an op.NoteFlush, so some keys may stay
	// Keys has how many keys each of the databases had, from database 0 or from HighDatabase on. It is nil if that is not known, and
	// for a flush of all databases that meets keys in high ones.
	Keys         []int64
	HighDatabase int // as in op.Flush
}

// flushLog has all flushes behind the index forgotten, in their order.
type flushLog struct {
	flushes   []Flush
	forgotten uint64
}

// NoteFlush applies the operation of this name.
func (s *state) NoteFlush(o op.NoteFlush) {
	s.flushes.logFlush(Flush{Databases: o.Databases, HighDatabase: o.HighDatabase, KeyByKey: true})
	s.records.endLeasesIn(database.Set{Low: o.Databases, High: o.HighDatabase})
}

func (fl *flushes) logFlush(flush Flush) {
	if fl.records.follows() { // the entry is in the log of the parent
		return
	}
	flush.Index = fl.records.feed.Index()
	flush.Keys = fl.countKeys(database.Set{Low: flush.Databases, High: flush.HighDatabase})
	log := &fl.records.feed.flushLog
	if len(log.flushes) == maxFlushes {
		log.forgotten = log.flushes[0].Index
		log.flushes = log.flushes[1:]
	}
	log.flushes = append(log.flushes, flush)
}

// countKeys returns [Flush.Keys].
func (fl *flushes) countKeys(databases database.Set) []int64 {
	keys := make([]int64, database.LowCount)
	var sum int64
	for i := range keys {
		if db := databases.High + i; databases.Has(db) {
			keys[i] = fl.records.countKeys(db, nil).Keys
			sum += keys[i]
		}
	}
	if databases == database.All() && sum < fl.records.numKeys() {
		return nil
	}
	return keys
}

// Flushes returns all that were applied behind an index. That index is at least after. Nobody may change their Keys.
func (f *FSM) Flushes(after uint64) (flushes []Flush, behind uint64) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	log := &f.state.records.feed.flushLog
	behind = max(after, log.forgotten, f.restored.Load())
	return slices.DeleteFunc(slices.Clone(log.flushes), func(flush Flush) bool { return flush.Index <= behind }), behind
}
