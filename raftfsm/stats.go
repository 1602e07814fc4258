package raftfsm

import (
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
)

// Stats are the sizes and counts of a state machine.
type Stats struct {
	Keys           int64  // records of clients, with expired ones that were not removed yet
	Expiring       int64  // the part of Keys with a time to live
	Sessions       int64  // with ended ones that were not removed yet
	Locks          int64  // keys that transactions have locked
	NamedLocks     int64  // locks of clients, see op.Acquire
	Waits          int64  // reads of this replica that wait for a change, see Await
	Bytes          int64  // logical bytes of records (see lru.Cost), sessions and transactions
	ProtectedBytes int64  // the part of Bytes that is never evicted: protected records, sessions, transactions
	SessionBytes   int64  // the part of ProtectedBytes for sessions and their answers
	Evicted        uint64 // records evicted since New
	Expired        uint64 // records removed after their deadline, since New
	MemoryUsed     int64  // bytes of memory that records use, see lru.Footprint
	MemoryHeld     int64  // bytes of memory that are reserved for records
	Settings       op.GroupSettings
	Databases      op.DatabaseCounts // the parts of Keys and Expiring in the first 16 databases, see [FSM.CountKeys]

	EvictedPersistent uint64 // see op.ReplicaStatus
	Changes           uint64 // see op.ReplicaStatus
	Migrating         bool   // the same
	LargestSlot       int64  // see op.ReplicaStatus
	Kept              int64  // the same
	Staged            int64  // the same
	Lasting           bool   // the same
	Shedding          bool   // see [FSM.Shedding]
	Applying          bool   // see op.RuleReport

	staying keyStats // outside the slots of an open split; zero unless Shedding
}

type keyStats struct {
	total op.KeyCount
	low   op.DatabaseCounts
}

func (rs *records) keyStats(omitted *slotSet) keyStats {
	stats := keyStats{total: rs.countKeys(anyDatabase, omitted)}
	for db := range stats.low {
		stats.low[db] = rs.countKeys(db, omitted)
	}
	return stats
}

// WithoutLeaving returns the counts for the case that an open split is done, see [Lineage].
func (s Stats) WithoutLeaving() Stats {
	if s.Shedding {
		s.setKeys(s.staying)
	}
	return s
}

func (s *Stats) setKeys(keys keyStats) {
	s.Keys = keys.total.Keys
	s.Expiring = keys.total.Expiring
	s.Databases = keys.low
}

// Stats returns the current sizes and counts.
func (f *FSM) Stats() Stats {
	f.mu.RLock()
	defer f.mu.RUnlock()
	s, footprint := f.state, f.state.records.cache.Footprint()
	stats := Stats{
		Sessions:       int64(s.sessions.Len()),
		Locks:          int64(s.txns.NumLocked()),
		NamedLocks:     s.records.attached.locks,
		Waits:          s.records.feed.Waits.Len(),
		Bytes:          s.evictor.usage().Total(),
		ProtectedBytes: s.evictor.unevictable(),
		SessionBytes:   s.sessions.Bytes(),
		Evicted:        s.records.counts.evicted,
		Expired:        s.records.counts.expired,
		MemoryUsed:     footprint.Used,
		MemoryHeld:     footprint.Held,
		Settings:       s.settings,

		EvictedPersistent: s.records.counts.evictedPersistent,
		Changes:           s.records.counts.changes,
		LargestSlot:       slices.Max(s.records.slotBytes[:]),
		Kept:              s.keptBytes(),
		Lasting:           s.records.hasLasting(),
		Shedding:          s.records.shedding(),
		Migrating:         s.records.migrating(),
		Applying:          s.records.classifying(),
	}
	stats.setKeys(s.records.keyStats(s.records.shedSlots(false)))
	if c := s.restore.staged; c.logged() {
		stats.Staged = c.log.bytes
	}
	if stats.Shedding {
		stats.staying = s.records.keyStats(s.records.shedSlots(true))
	}
	return stats
}

func (rs *records) hasLasting() bool {
	for i := range rs.partitions.Partitions() {
		if rs.partitions.At(i).Unevictable > 0 {
			return true
		}
	}
	return rs.attached.locks > 0 || rs.attached.queued > 0
}

// keptBytes counts only the keys of clients while the pages of a removed collection remain, since nothing counts those apart.
func (s *state) keptBytes() (kept int64) {
	next, _ := s.records.cache.NextDeadline()
	if next.Kind != uint8(op.GhostKind) || next.Deadline != op.GhostDeadline {
		return s.evictor.unevictable() - s.txns.PreparedBytes()
	}
	for i := range s.records.partitions.Partitions() {
		kept += s.records.partitions.At(i).Unevictable
	}
	return kept
}

func (rs *records) migrating() bool {
	key := database.Key(database.MigrationDB, []byte(database.MigrationName))
	it, found := rs.cache.Get(rs.slotHash.SlotOf(key), key)
	return found && !rs.flushed.has(key, &it)
}

// SessionOwner returns whose session it is, if there is one with this id. See op.OpenSession.
func (f *FSM) SessionOwner(id uint64) (owner uint64, known bool) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	x := f.state.sessions.Get(id)
	if x == nil {
		return 0, false
	}
	return x.Owner(), true
}

// MemoryHeld returns the bytes of memory reserved for records and the feed. That includes records that a snapshot or a restore is bringing, and replaced
// ones that are still being written to a snapshot.
func (f *FSM) MemoryHeld() int64 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	held, last := f.state.records.cache.Footprint().Held+int64(f.state.records.feed.HeldBytes())+f.incoming.Load(), f.state
	held += f.state.workspace.MemoryHeld()
	if c := f.state.restore.staged; c != nil && c.state != nil {
		held += c.state.records.cache.Footprint().Held
	}
	for _, s := range f.open {
		if s.state != f.state && s.state != last {
			held, last = held+s.state.records.cache.Footprint().Held, s.state
		}
	}
	return held
}

// Use returns what the state has in memory. It leaves Group empty.
func (f *FSM) Use() sizing.GroupUse {
	f.mu.RLock()
	defer f.mu.RUnlock()
	ev := &f.state.evictor
	use := sizing.GroupUse{Limit: f.state.settings.MaxBytes, Committed: ev.committedBytes(), Pending: ev.usage().Total() - ev.committedBytes()}
	use.Events = f.state.records.cache.EventBytes()
	use.Feed = int64(f.state.records.feed.HeldBytes())
	if !f.state.records.follows() {
		use.Evictable = ev.records.partitions.Evictable()
	}
	use.Removed = sizing.Removals{Expired: f.state.records.counts.expiredKeys, Evicted: f.state.records.counts.evictedKeys}
	return use
}

// SweepDue reports whether a Sweep would remove something. If so, the leader should propose an
// op.Sweep. It judges by group time or clock, whichever is later.
func (f *FSM) SweepDue(clock int64) bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	s, now := f.state, max(f.state.time, clock)
	if s.records.follows() {
		return false
	}
	next, _ := s.records.cache.NextDeadline()
	return s.records.foreign() || s.records.flushed != nil || s.records.classifying() || past(next.Deadline, now) || s.evictor.overdue() || s.sessions.Due(now) != nil || s.txns.HasDue(now)
}

// Old reports whether a touch of key would move it in the order of use.
func (f *FSM) Old(key []byte) bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.records.cache.Old(f.state.slotHash.SlotOf(key), key)
}

// CountRecords adds 1 to n whenever a read or an entry touches a record, until a snapshot or a restore replaces the state. It is for tests.
func (f *FSM) CountRecords(n *atomic.Int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state.records.cache.CountKeys(n)
}
