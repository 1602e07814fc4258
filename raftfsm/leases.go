package raftfsm

import (
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
)

// This file ends the load leases of keys that are written or deleted. Expiry and eviction end none: they say nothing of the source of a
// value. See op.ClaimLoads.

// loadLeases are the keys of the records of op.LeaseKind. Some may have expired.
type loadLeases map[string]struct{}

// count adds a record, or removes it with a sign of -1.
func (all *loadLeases) count(key []byte, sign int64) {
	if sign < 0 {
		delete(*all, string(key))
		return
	}
	if *all == nil {
		*all = loadLeases{}
	}
	(*all)[string(key)] = struct{}{}
}

// leaseOf returns the lease of a client's key, even if it has expired. Its stamp is 0 if there is none.
func (rs *records) leaseOf(key []byte) lru.Ref {
	if len(rs.attached.leases) == 0 || op.KindOf(key) != op.ValueKind {
		return lru.Ref{}
	}
	return rs.ref(rs.slotHash.SlotOf(key), rs.slotHash.LeaseKey(key))
}

func (s *state) HasLease(key []byte) bool { return s.records.leaseOf(key).Stamp != 0 }
func (v *view) HasLease(key []byte) bool  { return v.state.HasLease(key) }

// endLease must be called after the change of the key, because a removal may move other values.
func (rs *records) endLease(key []byte) {
	if len(rs.attached.leases) == 0 {
		return
	}
	lease := rs.leaseOf(key)
	if lease.Stamp != 0 {
		rs.change(unwatched, &lease, lru.Item{})
	}
}

// endLeasesIn is for a flush.
func (rs *records) endLeasesIn(databases database.Set) {
	rs.endLeases(func(prefix []byte) bool {
		db, _ := database.Split(prefix)
		return databases.Has(db)
	})
}

// endLeasesUnder is for a prefix lock, whose holder deletes only the keys that exist.
func (rs *records) endLeasesUnder(lock []byte) {
	prefixes := prefixlock.Prefixes(slices.Collect(prefixlock.All(lock)))
	rs.endLeases(prefixes.Cover)
}

func (rs *records) endLeases(matches func(prefix []byte) bool) {
	for _, name := range slices.Sorted(maps.Keys(rs.attached.leases)) {
		key := []byte(name)
		lease := rs.ref(rs.slotHash.SlotOf(key), key)
		if matches(op.LeasedPrefix(lease.Value)) {
			rs.change(unwatched, &lease, lru.Item{})
		}
	}
}
