package raftfsm

import (
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/raftfsm/internal/keycount"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
)

// Stats are the sizes and counts of a state machine.
type Stats struct {
	Keys           int64  // records of clients, with expired ones that were not removed yet
	Expiring       int64  // the part of Keys with a time to live
	Sessions       int64  // with ended ones that were not removed yet
	Locks          int64  // keys that transactions have locked
	NamedLocks     int64  // locks of clients, see lockop.Acquire
	Waits          int64  // reads of this replica that wait for a change, see Await
	Bytes          int64  // logical bytes of records (see lru.Cost), sessions and transactions
	ProtectedBytes int64  // the part of Bytes that is never evicted: protected records, sessions, transactions
	SessionBytes   int64  // the part of ProtectedBytes for sessions and their answers
	Evicted        uint64 // records evicted since New
	Expired        uint64 // records removed after their deadline, since New
	MemoryUsed     int64  // bytes of memory that records use, see lru.Footprint
	MemoryHeld     int64  // bytes of memory that are reserved for records
	Settings       op.GroupSettings
	Databases      clusterop.DatabaseCounts // the parts of Keys and Expiring in the first 16 databases, see [Usage.CountKeys]

	EvictedPersistent uint64 // see clusterop.ReplicaStatus
	Changes           uint64 // see clusterop.ReplicaStatus
	Migrating         bool   // the same
	LargestSlot       int64  // see clusterop.ReplicaStatus
	Kept              int64  // the same
	Staged            int64  // the same
	Lasting           bool   // the same
	Shedding          bool   // see [FSM.Shedding]
	Applying          bool   // see clusterop.RuleReport

	staying keyStats // outside the slots of an open split; zero unless Shedding
}

type keyStats struct {
	total clusterop.KeyCount
	low   clusterop.DatabaseCounts
}

func keyStatsOf(t *records.Table, splitIsDone bool) keyStats {
	omitted := t.Owned().Shed(splitIsDone)
	stats := keyStats{total: t.Keys().Of(keycount.AnyDatabase, omitted)}
	for db := range stats.low {
		stats.low[db] = t.Keys().Of(db, omitted)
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
	s := f.state
	t := s.Records()
	footprint := t.Cache().Footprint()
	counts := t.Observers().Counts()
	stats := Stats{
		Sessions:       int64(s.Sessions().Len()),
		Locks:          int64(s.Txns().NumLocked()),
		NamedLocks:     t.Census().Records(op.LockKind),
		Waits:          t.Observers().Feed().Waits.Len(),
		Bytes:          s.Meter().Usage().Total(),
		ProtectedBytes: s.Meter().Unevictable(),
		SessionBytes:   s.Sessions().Bytes(),
		Evicted:        counts.Evicted,
		Expired:        counts.Expired,
		MemoryUsed:     footprint.Used,
		MemoryHeld:     footprint.Held,
		Settings:       *t.Settings(),

		EvictedPersistent: counts.EvictedPersistent,
		Changes:           counts.Changes,
		LargestSlot:       t.Census().LargestSlot(),
		Kept:              s.Meter().Kept(),
		Lasting:           hasLasting(t),
		Shedding:          t.Owned().Shedding(),
		Migrating:         isMigrating(t),
		Applying:          t.Order().Classifying(),
	}
	stats.setKeys(keyStatsOf(t, false))
	stats.Staged, _ = s.Restore().Logged()
	if stats.Shedding {
		stats.staying = keyStatsOf(t, true)
	}
	return stats
}

func hasLasting(t *records.Table) bool {
	for i := range t.Partitions().Partitions() {
		if t.Partitions().At(i).Unevictable > 0 {
			return true
		}
	}
	return t.Census().HasAny(records.Lasting)
}

func isMigrating(t *records.Table) bool {
	r := t.Find(database.Key(database.MigrationDB, []byte(database.MigrationName)))
	return r.Stamp != 0 && !t.Flushed(r.Key, &r.Item)
}

// CountKeys counts the keys of the databases from first to last, as Stats does. withoutLeaving is as [Stats.WithoutLeaving].
func (f *Usage) CountKeys(first, last int, withoutLeaving bool) (counts []clusterop.DatabaseCount) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	t := f.state.Records()
	omitted := t.Owned().Shed(withoutLeaving)
	for db := max(first, 0); db <= min(last, t.Keys().Databases()-1); db++ {
		n := t.Keys().Of(db, omitted)
		if n.Keys <= 0 {
			continue
		}
		if n.Expiring > 0 {
			n.MeanDeadline = timeshift.Add(t.Keys().MeanDeadline(db), f.state.Clock().WallOffset)
		}
		counts = append(counts, clusterop.DatabaseCount{DB: db, KeyCount: n})
	}
	return counts
}

// SessionOwner returns whose session it is, if there is one with this id. See op.OpenSession.
func (f *Usage) SessionOwner(id uint64) (owner uint64, known bool) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	x := f.state.Sessions().Get(id)
	if x == nil {
		return 0, false
	}
	return x.Owner(), true
}

// CountRecords adds 1 to n whenever a read or an entry touches a record, until a snapshot or a restore replaces the state. It is for tests.
func (f *Usage) CountRecords(n *atomic.Int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state.Records().Cache().CountKeys(n)
}
