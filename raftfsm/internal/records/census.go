package records

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/eviction"
)

// Census counts the records and their logical bytes. The gate keeps it in step.
type Census struct {
	records  [op.MaxKinds]int64
	bytes    [op.MaxKinds]int64
	slots    [op.Slots]int64 // bytes, without those of free kinds
	expiring int64           // attached records with a deadline
	drafts   int64           // bytes of the pages of drafts
	rationed op.Ration
}

// Records counts the records of a kind.
func (c *Census) Records(kind op.RecordKind) int64 { return c.records[kind] }

// FreeBytes are those that count for no limit.
func (c *Census) FreeBytes() int64 { return c.bytes[op.EvictedKind] }

// GroupBytes are those of the records that belong to no slot.
func (c *Census) GroupBytes() int64 { return c.bytes[op.TermKind] }

// StagedBytes are those of the pieces of staged transactions, and of the pages of drafts.
func (c *Census) StagedBytes() int64 { return c.bytes[op.PieceKind] + c.drafts }

// Rationed returns the bytes of the protected records that have a share of the memory.
func (c *Census) Rationed() op.Ration { return c.rationed }

// ExpiringAttached counts the attached records that have a deadline.
func (c *Census) ExpiringAttached() int64 { return c.expiring }

// LargestSlot returns the bytes of the largest slot.
func (c *Census) LargestSlot() int64 { return slices.Max(c.slots[:]) }

// HasAny reports whether there is a record of a kind with some traits.
func (c *Census) HasAny(some Traits) bool {
	for i := range kinds {
		if kinds[i].has(some) && c.records[i] > 0 {
			return true
		}
	}
	return false
}

// count updates all counts for a record, see [eviction.Partitions.Add].
func count(t *Table, slot uint16, key []byte, it *lru.Item, unclassified lru.Stamps, sign int64) (partition int, grown int64) {
	c := &t.census
	bytes := sign * lru.Cost(len(key), len(it.Value))
	c.records[it.Kind] += sign
	c.bytes[it.Kind] += bytes
	if !t.kinds[it.Kind].has(free) {
		c.slots[slot] += bytes
	}
	if it.Kind > lru.OwnKinds && it.Deadline != 0 {
		c.expiring += sign
	}
	if it.Protected && op.RecordKind(it.Kind).Has(op.Rationed) {
		c.rationed.Nodes += bytes
	}
	if it.Compressed {
		t.dictionaries.countUser(it.Value, sign)
	}
	t.keys.Add(slot, key, it, sign)
	return t.partitions.Add(slot, key, it, unclassified, sign)
}

// onlyResized reports whether a stored record counts as the one before it, apart from its size.
func onlyResized(t *Table, old *lru.Ref, next *lru.Item) bool {
	kind := &t.kinds[old.Kind]
	alike := old.Kind == next.Kind && old.Protected == next.Protected && (old.Deadline == 0) == (next.Deadline == 0)
	switch {
	case old.Stamp == 0, !alike, !kind.has(resizable), old.Compressed, next.Compressed, t.Flushed(old.Key, &old.Item):
		return false
	case old.Kind > lru.OwnKinds:
		return old.Protected
	case kind.has(hasPages) && !sameTree(old.Value, next.Value):
		return false
	}
	return !t.cache.Unclassified().Has(old.Stamp)
}

// resize is count for both sides of a change of which onlyResized holds.
func resize(t *Table, old *lru.Ref, next *lru.Item) {
	grown := int64(len(next.Value) - len(old.Value))
	if grown != 0 || t.partitions.Ruled() {
		t.census.bytes[old.Kind] += grown
		t.census.slots[old.Slot] += grown
		t.growth.note(&t.partitions, t.partitions.Resize(old, grown), grown)
	}
	t.partitions.Renew(old, grown, t.cache.Stamp()+1)
	t.keys.MoveDeadline(old, next.Deadline)
}

func countEvicted(t *Table, r *lru.Ref) {
	counts := t.observers.Counts()
	counts.Evicted++
	if r.Kind > lru.OwnKinds {
		return
	}
	partition := t.partitions.At(t.partitions.Of(r.Key))
	partition.Evicted.Add(1)
	if !t.owned.Following() { // else the parent counts it
		counts.EvictedKeys++
	}
	if partition.Inherits && r.Deadline == 0 {
		counts.EvictedPersistent++
	}
}

// countExpired counts a collection once, not again with its tombstone. As in Redis, a hash that ends with its last field is no expired key.
func countExpired(t *Table, r *lru.Ref) {
	if t.kinds[r.Kind].has(Tombstone) {
		return
	}
	counts := t.observers.Counts()
	counts.Expired++
	if r.Kind > lru.OwnKinds || t.owned.Following() || endsWithLastField(r) {
		return
	}
	counts.ExpiredKeys++
	t.partitions.At(t.partitions.Of(r.Key)).Expired.Add(1)
}

// Growth is how many bytes the current command has added to each partition with a quota.
type Growth struct{ all []partitionGrowth }

type partitionGrowth struct {
	partition int
	bytes     int64
}

// Len returns the number of partitions that have changed.
func (g *Growth) Len() int { return len(g.all) }

// At returns the growth of the i-th of them. Evictions lower it.
func (g *Growth) At(i int) (partition int, bytes int64) { return g.all[i].partition, g.all[i].bytes }

// Reset begins the next command.
func (g *Growth) Reset() { g.all = reuse.Empty(g.all) }

func (g *Growth) note(partitions *eviction.Partitions, partition int, bytes int64) {
	if partitions.At(partition).Quota == 0 {
		return
	}
	i := slices.IndexFunc(g.all, func(other partitionGrowth) bool { return other.partition == partition })
	if i >= 0 {
		g.all[i].bytes += bytes
	} else {
		g.all = append(g.all, partitionGrowth{partition, bytes})
	}
}
