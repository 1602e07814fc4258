package records

import (
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
)

// Leases are the load leases, see op.ClaimLoads. One ends or becomes outdated when its key is written or deleted. Expiry and eviction
// end none: they say nothing of the source of a value.
type Leases struct {
	table *Table
	keys  map[string]struct{} // of their records. Some may have expired
}

func indexLease(t *Table, r lru.Ref, sign int64) {
	if !op.IsLeaseKey(r.Key) {
		return
	}
	if sign < 0 {
		delete(t.leases.keys, string(r.Key))
		return
	}
	if t.leases.keys == nil {
		t.leases.keys = map[string]struct{}{}
	}
	t.leases.keys[string(r.Key)] = struct{}{}
}

// Has reports whether a client's key has a lease, even one that has expired.
func (l *Leases) Has(key []byte) bool { return l.of(key).Stamp != 0 }

func (l *Leases) of(key []byte) lru.Ref {
	if len(l.keys) == 0 || op.KindOf(key) != op.ValueKind {
		return lru.Ref{}
	}
	hash := l.table.hash
	return l.table.Ref(hash.SlotOf(key), hash.LeaseKey(key))
}

func endLease(t *Table, key []byte) {
	lease := t.leases.of(key)
	if lease.Stamp != 0 {
		t.leases.outdate(&lease)
	}
}

// finish removes the lease of a load that has stored its value.
func (l *Leases) finish(key []byte) {
	lease := l.of(key)
	if lease.Stamp != 0 {
		l.remove(&lease)
	}
}

func (l *Leases) remove(lease *lru.Ref) { l.table.change(unwatched, lease, lru.Item{}) }

func (l *Leases) outdate(lease *lru.Ref) {
	next := lease.Item
	next.Value = op.OutdatedLease(lease.Value)
	if next.Value == nil {
		l.remove(lease)
		return
	}
	l.table.change(noted, lease, next)
}

// Outdate is as a delete of the keys whose beginnings match.
func (l *Leases) Outdate(matches func(prefix []byte) bool) { l.each(matches, l.outdate) }

// EndIn is for a flush.
func (l *Leases) EndIn(databases database.Set) {
	l.Outdate(func(prefix []byte) bool {
		db, _ := database.Split(prefix)
		return databases.Has(db)
	})
}

// end removes even lasting leases, since the holder of a prefix lock relies on there being none.
func (l *Leases) end(matches func(prefix []byte) bool) { l.each(matches, l.remove) }

func (l *Leases) each(matches func(prefix []byte) bool, change func(lease *lru.Ref)) {
	for _, key := range slices.Sorted(maps.Keys(l.keys)) {
		lease := l.table.Find([]byte(key))
		if matches(op.LeasedPrefix(lease.Value)) {
			change(&lease)
		}
	}
}
