package records

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/lru"
)

// A client's key has one of three kinds: a string, the root of a collection, or a string that is or was the lock of a Redis client.

// itemOf returns r as the cache stores it in the place of old.
func itemOf(t *Table, old *lru.Ref, r *op.Record) lru.Item {
	kind := op.KindOf(old.Key)
	sticky := r.Sticky || setIfAbsent(&old.Item) && !r.Counter
	switch {
	case kind != op.ValueKind:
	case r.Tree:
		kind = op.TreeKind
	case r.Lock:
		kind = op.ClientLockKind
		sticky = true
	}
	next := lru.Item{Value: r.Value, Deadline: r.Deadline, Kind: uint8(kind), Protected: r.Protected, Sticky: sticky, Compressed: r.Compressed}
	unstick(t, old.Key, r.Value, &next)
	return next
}

// amendedItem returns old with another head, and without its value.
func amendedItem(t *Table, old *lru.Ref, head Head) lru.Item {
	next := lru.Item{Deadline: head.Deadline, Kind: old.Kind, Protected: head.Protected, Sticky: setIfAbsent(&old.Item), Compressed: old.Compressed}
	switch {
	case head.Lock:
		next.Kind = uint8(op.ClientLockKind)
	case old.Kind == uint8(op.ClientLockKind):
		next.Protected = head.Protected && op.EndsSoon(head.Deadline, t.Now())
	}
	unstick(t, old.Key, old.Value, &next)
	return next
}

// announceKey adds a change to the feed, and wakes those who wait for the key. It is called directly, so that a plain string takes no
// indirect call.
func announceKey(t *Table, why cause, old *lru.Ref, hash uint64, next *lru.Item) {
	t.names.announce(why, old)
	deadline := timeshift.Add(next.Deadline, t.clock.stored.WallOffset)
	event := op.Event{Why: whys[why], Key: old.Key, Version: next.Version, Deadline: deadline, Value: next.Value, Large: next.Kind == uint8(op.TreeKind)}
	if why == stored && next.Compressed {
		t.feed.AddCompressed(&event, t.dictionaries.Of(next.Value))
	} else {
		t.feed.Add(&event)
	}
	t.feed.Waits.Changed(old.Key, hash)
	created := why == stored && old.Stamp == 0
	if (created || why == removed) && t.observers.Watches().Any() {
		t.observers.Watches().NoteWrite(t.hash.WatchKey(old.Key), t.feed.Index())
	}
	if why == evicted {
		t.feed.AddEviction(old.Key)
	}
}

func countClientLock(t *Table, r lru.Ref, sign int64) {
	if r.Protected {
		t.census.rationed.Locks += sign * lru.Cost(len(r.Key), len(r.Value))
	}
}

// RenewLock lets r, which takes the place of old, be the lock of a Redis client if old is one. It needs no more memory than that.
func RenewLock(old *lru.Ref, r *op.Record) {
	if old.Kind == uint8(op.ClientLockKind) && old.Protected && !r.Protected && r.Length() <= len(old.Value) {
		r.Protected = true
		r.Lock = true
	}
}

// setIfAbsent reports whether operations see a record as sticky. An EXPIRE can make it a lock.
func setIfAbsent(it *lru.Item) bool { return it.Sticky || it.Kind == uint8(op.ClientLockKind) }

// unstick gives a sticky string the usual order of eviction, if its policy wants that. Its kind then tells that it was set with NX.
func unstick(t *Table, key, value []byte, next *lru.Item) {
	if !next.Sticky || next.Protected || op.KindOf(key) != op.ValueKind {
		return
	}
	r := Record(*next)
	r.Value = value
	next.Sticky = t.Behavior().StaysSticky(t.partitions.PolicyOf(key), r.Length(), r.Deadline)
	if !next.Sticky && !r.Tree {
		next.Kind = uint8(op.ClientLockKind)
	}
}
