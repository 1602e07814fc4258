package raftfsm

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/eviction"
)

// This file protects the locks of Redis clients from eviction, within the shares of eviction.Locks.

func (rs *records) locks() eviction.Locks {
	return eviction.Locks{Behavior: rs.behavior(), Partitions: &rs.partitions, Bytes: rs.attached.rationed.Locks}
}

func (rs *records) acceptsAnyLock(key []byte) bool {
	return rs.behavior().AcceptsAnyLock(rs.partitions.PolicyOf(key))
}

// renewLock lets r, which takes the place of old, be the lock of a Redis client if old is one. It needs no more memory than that.
func renewLock(old *lru.Ref, r *op.Record) {
	if old.Kind == uint8(op.ClientLockKind) && old.Protected && !r.Protected && r.Length() <= len(old.Value) {
		r.Protected, r.Lock = true, true
	}
}

// demoteExcessLock makes r sticky instead of protected if it is an accepted lock beyond the share. r replaces old.
func (ev *evictor) demoteExcessLock(old *lru.Ref, r *op.Record) {
	if !r.Lock || !ev.records.acceptsAnyLock(old.Key) {
		return
	}
	grow := lru.Cost(len(old.Key), len(r.Value))
	if eviction.IsLock(&old.Item) {
		grow = int64(len(r.Value) - len(old.Value))
	}
	if grow <= 0 {
		return
	}
	granted := old.Sticky && !old.Protected // a prepared EXPIRE stores the whole record
	fits := ev.reclaimForLock(old.Key, op.Ration{Locks: grow, Granted: granted}, r.Deadline)
	r.Lock = fits
	r.Protected = fits
	r.Sticky = true
}

// admitLock reports whether the record may be protected as a lock of a Redis client.
func (ev *evictor) admitLock(r *lru.Ref, deadline int64) (fits bool) {
	cost := lru.Cost(len(r.Key), len(r.Value))
	if ev.records.acceptsAnyLock(r.Key) {
		fits = ev.reclaimForLock(r.Key, op.Ration{Locks: cost, Granted: true}, deadline)
	} else {
		fits = ev.admit(cost, op.Ration{Locks: cost, Granted: ev.behavior().ReservesForGrantedLocks()}) == nil
	}
	r.Item, _ = ev.records.cache.Seek(r.Slot, r.Key) // a removal may have moved the value
	return fits
}

// reclaimForLock removes expired records until an accepted lock can be protected. It reports whether it can.
func (ev *evictor) reclaimForLock(key []byte, grow op.Ration, deadline int64) bool {
	return ev.removeEndedUntil(func() bool { return ev.records.locks().Protects(key, grow, deadline-ev.time) })
}

// setIfAbsent reports whether operations see a record as sticky. An EXPIRE can make it a lock.
func setIfAbsent(it *lru.Item) bool { return it.Sticky || it.Kind == uint8(op.ClientLockKind) }

// unstick gives a sticky string the usual order of eviction, if its policy wants that. Its kind then tells that it was set with NX.
func (rs *records) unstick(key, value []byte, next *lru.Item) {
	if !next.Sticky || next.Protected || op.KindOf(key) != op.ValueKind {
		return
	}
	r := record(*next)
	r.Value = value
	next.Sticky = rs.behavior().StaysSticky(rs.partitions.PolicyOf(key), r.Length(), r.Deadline)
	if !next.Sticky && !r.Tree {
		next.Kind = uint8(op.ClientLockKind)
	}
}
