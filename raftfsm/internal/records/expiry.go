package records

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// Expiry removes records that have ended or moved, and keeps alive those that a prepared transaction needs.
type Expiry struct{ table *Table }

// Expire removes a record that is past its deadline.
func (e Expiry) Expire(r *lru.Ref) { e.table.change(expired, r, lru.Item{}) }

// NeededByFinish reports whether the effects of a prepared part may refer to a record: to its pages, or to the keys that it lists.
func (e Expiry) NeededByFinish(r *lru.Ref) bool {
	needed := e.table.kinds[r.Kind].neededByFinish
	return needed != nil && needed(*r)
}

// Prolong lets a record that Finish needs live a moment longer, if it would end now. A transaction over several groups has locked it.
func (e Expiry) Prolong(key []byte) {
	if r := e.table.Find(key); e.NeededByFinish(&r) && Past(r.Deadline, e.table.clock.now) {
		e.ExtendLife(&r)
	}
}

// ProlongAny is Prolong for a record of any kind, unless it is flushed.
func (e Expiry) ProlongAny(key []byte) {
	r := e.table.Find(key)
	if Past(r.Deadline, e.table.clock.now) && !e.table.Flushed(key, &r.Item) {
		e.ExtendLife(&r)
	}
}

// ExtendLife gives a record a deadline that is a moment ahead.
func (e Expiry) ExtendLife(r *lru.Ref) {
	e.table.change(amended, r, lru.Item{Deadline: e.table.clock.now + lockedLonger, Kind: r.Kind, Protected: r.Protected, Sticky: r.Sticky, Compressed: r.Compressed})
}

// lockedLonger is how much longer such a record lives, in ms.
const lockedLonger = 1000

// SetTombstone stores a tombstone. nil removes it.
func (e Expiry) SetTombstone(slot uint16, key, tombstone []byte) {
	old := e.table.Ref(slot, key)
	if tombstone == nil {
		e.table.change(expired, &old, lru.Item{})
		return
	}
	e.table.change(stored, &old, lru.Item{Value: tombstone, Deadline: op.GhostDeadline, Kind: uint8(op.GhostKind), Protected: true})
}

// RemoveForeign removes up to limit records of slots that are gone. Nobody is told, since the records go on elsewhere.
func (e Expiry) RemoveForeign(limit int) (removed int) {
	next := e.table.owned
	for done := true; done && next.Cleared < op.Slots; {
		if slot := uint16(next.Cleared); next.Gone.Has(slot) {
			removed, done = e.clearSlot(slot, removed, limit)
		}
		if done {
			next.Cleared++
		}
	}
	e.table.SetOwned(next)
	return removed
}

// clearSlot removes the records of a slot that has moved until there are limit, with the n before. It keeps those that each group has,
// whatever slots it serves.
func (e Expiry) clearSlot(slot uint16, n, limit int) (removed int, done bool) {
	for rank, more := uint64(0), true; more; more = rank > 0 {
		var keys [][]byte
		rank = e.table.cache.Walk(slot, rank, 1, func(r lru.Ref) {
			if !e.table.kindOf(r.Key).has(OfGroup) {
				keys = append(keys, bytes.Clone(r.Key))
			}
		})
		sortWalked(e.table, keys)
		for _, key := range keys {
			if n == limit {
				return n, false
			}
			old := e.table.Ref(slot, key)
			e.table.change(moved, &old, lru.Item{})
			n++
		}
	}
	return n, true
}

// LowerLimit lowers the limit by the bytes that have moved, until the next Configure. Otherwise both halves of a full group could fill
// up again, and their nodes would have no room for that.
func (e Expiry) LowerLimit(bytes int64) {
	settings := &e.table.settings
	if settings.Compact && settings.MaxBytes > op.MinMaxBytes {
		settings.MaxBytes = max(settings.MaxBytes-bytes, op.MinMaxBytes)
	}
}
