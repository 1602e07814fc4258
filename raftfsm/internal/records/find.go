package records

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// This file finds records. Only Live changes one.

// Ref returns the record at key, also if it has expired. Its stamp is 0 if there is none.
func (t *Table) Ref(slot uint16, key []byte) lru.Ref {
	it, _ := t.cache.Get(slot, key)
	return lru.Ref{Slot: slot, Key: key, Item: it}
}

// Find is Ref in the slot of the key.
func (t *Table) Find(key []byte) lru.Ref { return t.Ref(t.hash.SlotOf(key), key) }

// BeginSearch prepares a search, whose cache misses can overlap with those of others.
func (t *Table) BeginSearch(search *lru.Search, slot uint16, key []byte) {
	search.Begin(t.cache, slot, key)
}

// Live returns the record at key. Its stamp is 0 if there is none. If the record is expired or flushed, Live
// removes it.
func (t *Table) Live(key []byte) lru.Ref {
	r := lru.Ref{Slot: t.hash.SlotOf(key), Key: key}
	r.Item, _ = t.cache.Seek(r.Slot, key)
	if t.Absent(key, &r.Item, t.clock.now) {
		t.change(expired, &r, lru.Item{})
		r.Item = lru.Item{}
	}
	return r
}

// Peek returns the head of a record, unless it is expired or flushed.
func (t *Table) Peek(key []byte) (op.Record, bool) {
	it, ok := t.cache.Get(t.hash.SlotOf(key), key)
	if !ok || t.Absent(key, &it, t.clock.now) {
		return op.Record{}, false
	}
	return Record(it), true
}

// Absent reports whether a record is expired at a time, or flushed. It spells out Past and Flushed, so that the compiler inlines it.
func (t *Table) Absent(key []byte, it *lru.Item, now int64) bool {
	return it.Deadline != 0 && it.Deadline <= now || t.flushes.mark != nil && t.flushes.mark.Hides(key, it)
}

// Flushed reports whether a flush hides a record. It is inlined, so a table without a flush pays one comparison.
func (t *Table) Flushed(key []byte, it *lru.Item) bool {
	return t.flushes.mark != nil && t.flushes.mark.Hides(key, it)
}

// Page skips expired and flushed records. It looks for one record more than the limit. So next is set only if
// there are more records, or if the page stopped early.
func (t *Table) Page(slot uint16, attached bool, after, prefix []byte, limit, look int, now int64) (page []op.Keyed, next []byte, looked int) {
	for next = after; ; {
		refs, rest, n := t.cache.Page(slot, attached, next, prefix, limit+1-len(page), look-looked)
		looked += n
		page = slices.Grow(page, len(refs))
		for _, ref := range refs {
			if t.Absent(ref.Key, &ref.Item, now) {
				continue
			}
			if len(page) == limit {
				return page, []byte(page[limit-1].Key), looked
			}
			page = append(page, op.Keyed{Key: string(ref.Key), Record: Record(ref.Item)})
		}
		next = rest
		if len(next) == 0 || looked >= look {
			return page, next, looked
		}
	}
}

// WalkBytes are the logical bytes of the records in one step of a walk: 100 to 200 of the usual size.
const WalkBytes = 32 << 10

// WalkSlot visits all records of a slot, in an order that differs between replicas. visit must not change the table.
func WalkSlot(t *Table, slot uint16, visit func(lru.Ref)) {
	t.cache.Walk(slot, 0, math.MaxInt64, visit)
}

// sortWalked gives keys the same order on all replicas. The order of [lru.Cache.Walk] depends on the layout in memory.
func sortWalked(t *Table, keys [][]byte) {
	if t.settings.Corrected {
		slices.SortFunc(keys, func(a, b []byte) int {
			return cmp.Or(cmp.Compare(t.cache.Rank(a), t.cache.Rank(b)), bytes.Compare(a, b))
		})
	}
}

type rankedKey struct {
	rank uint64
	key  []byte
}

// Past reports whether a deadline has passed. 0 means no deadline.
func Past(deadline, now int64) bool { return deadline != 0 && deadline <= now }

// Record returns an item as operations see it.
func Record(it lru.Item) op.Record {
	return op.Record{
		Value: it.Value, Version: it.Version, Deadline: it.Deadline, Protected: it.Protected, Sticky: setIfAbsent(&it),
		Tree: it.Kind == uint8(op.TreeKind) || it.Kind == uint8(op.QueueKind), Lock: it.Kind == uint8(op.ClientLockKind) && it.Protected,
		Compressed: it.Compressed,
	}
}
