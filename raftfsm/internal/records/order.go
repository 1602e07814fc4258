package records

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/data/recency"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
	"github.com/ringraft/ringraft/raftfsm/internal/eviction"
)

// Order changes the order of use, and evicts by it. See docs/decisions/0117-order-of-use.md.
type Order struct{ table *Table }

// Touch moves a record to the young end. The record stays as it is, so nobody waits for that.
func (o Order) Touch(key []byte) {
	t := o.table
	slot := t.hash.SlotOf(key)
	if !t.flushes.hidesKey(key) && o.movesAtTouch(slot, key) {
		o.Use(slot, key)
	} else {
		t.cache.ForgetRead(slot, key)
	}
}

func (o Order) movesAtTouch(slot uint16, key []byte) bool {
	old := o.table.cache.Old(slot, key)
	if old || !o.table.Behavior().TouchesYoung() {
		return old
	}
	r := o.table.Ref(slot, key)
	_, evictable := o.table.partitions.Classify(key, r.Kind, r.Protected, r.Deadline != 0)
	return r.Stamp != 0 && evictable && !o.table.cache.Unclassified().Has(r.Stamp)
}

// Use moves any classified record to the young end.
func (o Order) Use(slot uint16, key []byte) {
	before := lru.Ref{Slot: slot, Key: key, Item: o.restamp(slot, key)}
	if before.Stamp != 0 && !o.table.cache.Unclassified().Has(before.Stamp) {
		o.table.partitions.Renew(&before, 0, o.table.cache.Stamp())
	}
}

// restamp is Use for a record that is not counted at the moment.
func (o Order) restamp(slot uint16, key []byte) (before lru.Item) {
	o.table.saving.preserve(slot, key)
	before, after, _ := o.table.cache.Use(slot, key, o.table.partitions.LFU(key))
	k := xxhash.Sum64(key)
	o.table.sum += digest.OrderTerm(k, after) - digest.OrderTerm(k, before)
	return before
}

// NoteRead counts a use of a key, unless its record has moved after a stamp. No result depends on that note.
func (o Order) NoteRead(key []byte, stamp uint64) {
	var search lru.Search
	search.Begin(o.table.cache, o.table.hash.SlotOf(key), key)
	it, found := search.Item()
	if found && it.Stamp <= stamp {
		search.NoteRead()
	}
}

// CollectReads is [lru.Cache.CollectReads]. A large collection counts as old: if nothing else is written here, it would stay young, and
// look unused to the meta leader.
func (o Order) CollectReads(from, to uint32, onlyOld bool, take func(key []byte) bool) (next uint32) {
	t := o.table
	limit := t.settings.MaxBytes
	if !onlyOld || !t.partitions.MayHaveLarge(limit) {
		return t.cache.CollectReads(from, to, onlyOld, take)
	}
	isLarge := func(r lru.Ref) bool { return t.partitions.NoteIfLarge(&r, limit) }
	return t.cache.CollectOldReads(from, to, isLarge, take)
}

// Recency returns when the records that can be evicted were last used.
func (o Order) Recency() recency.Report {
	return o.table.partitions.Recency(o.table.cache, o.table.Now())
}

// Classifying reports whether some records are not yet assigned to changed rules.
func (o Order) Classifying() bool { return o.table.cache.Unclassified().Through != 0 }

// ClassifySome assigns some of them, and reports whether there were any.
func (o Order) ClassifySome() bool { return o.table.partitions.ClassifySome(o.table.cache) }

// Selector returns what chooses the victims of a command that began at a stamp.
func (o Order) Selector(keyspace eviction.Keyspace, stampBefore uint64) eviction.Selector {
	t := o.table
	return eviction.Selector{
		Cache: t.cache, Partitions: &t.partitions, Keyspace: keyspace, MaxBytes: t.settings.MaxBytes, StampBefore: stampBefore,
		KeepsEvents: t.Behavior().KeepsEvents(),
	}
}

// With S3-FIFO, a group remembers which new records it has evicted. If such a key comes back, its record counts as used. The lists of
// these keys are attached records, so snapshots, digests and splits need nothing new. They do not count for max-bytes: otherwise an eviction
// could need memory. See docs/decisions/0095-eviction-rules.md.

// Evict evicts a record, and remembers its key if the policy wants that.
func (o Order) Evict(victim *lru.Ref) {
	if !o.table.partitions.LFU(victim.Key) || victim.Used || victim.Sticky || victim.Kind == lru.EventKind {
		o.table.change(evicted, victim, lru.Item{})
		return
	}
	trace := o.table.cache.Trace(victim.Slot, xxhash.Sum64(victim.Key))
	o.table.change(evicted, victim, lru.Item{})
	list := evictedList(o.table, victim.Slot, trace)
	o.table.change(noted, &list, lru.Item{Value: trace.AddTo(list.Value), Kind: uint8(op.EvictedKind), Protected: true})
}

// usedAgain reports whether a record that is being stored goes to the queue of used records. hash is that of its key.
func usedAgain(t *Table, old *lru.Ref, hash uint64) bool {
	if !t.partitions.LFU(old.Key) {
		return false
	}
	trace := t.cache.Trace(old.Slot, hash)
	return old.Stamp != 0 || trace.In(evictedList(t, old.Slot, trace).Value)
}

func evictedList(t *Table, slot uint16, trace lru.Trace) lru.Ref {
	return t.Ref(slot, op.AttachedKey(slot, op.EvictedKind, binary.BigEndian.AppendUint32(nil, trace.List)))
}
