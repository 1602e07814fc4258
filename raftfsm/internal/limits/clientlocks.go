package limits

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/eviction"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
)

// This file protects the locks of Redis clients from eviction, within the shares of eviction.Locks.

func (a *Admission) locks() eviction.Locks {
	return eviction.Locks{Behavior: a.records.Behavior(), Partitions: a.records.Partitions(), Bytes: a.records.Census().Rationed().Locks}
}

// AcceptsAnyLock reports whether a lock at key is stored even if the share of locks is full.
func (a *Admission) AcceptsAnyLock(key []byte) bool {
	return a.records.Behavior().AcceptsAnyLock(a.records.Partitions().PolicyOf(key))
}

// AdmitHead returns the head that a live record may get. A record that becomes protected is the lock of a Redis client, if there is room for
// that. It then reads old again, which is gone if it was the media type of a flushed value.
func (a *Admission) AdmitHead(old *lru.Ref, deadline int64, protected bool) records.Head {
	head := records.Head{Deadline: deadline, Protected: protected, Lock: protected && !old.Protected}
	if head.Lock {
		head.Protected = a.admitLock(old, deadline)
	}
	return head
}

// demoteExcessLock makes r sticky instead of protected if it is an accepted lock beyond the share. r replaces old.
func (a *Admission) demoteExcessLock(old *lru.Ref, r *op.Record) {
	if !r.Lock || !a.AcceptsAnyLock(old.Key) {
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
	fits := a.reclaimForLock(old.Key, op.Ration{Locks: grow, Granted: granted}, r.Deadline)
	r.Lock = fits
	r.Protected = fits
	r.Sticky = true
}

// admitLock reports whether the record may be protected as a lock of a Redis client.
func (a *Admission) admitLock(r *lru.Ref, deadline int64) (fits bool) {
	cost := lru.Cost(len(r.Key), len(r.Value))
	if a.AcceptsAnyLock(r.Key) {
		fits = a.reclaimForLock(r.Key, op.Ration{Locks: cost, Granted: true}, deadline)
	} else {
		fits = a.Room(cost, op.Ration{Locks: cost, Granted: a.records.Behavior().ReservesForGrantedLocks()}) == nil
	}
	r.Item, _ = a.records.Cache().Seek(r.Slot, r.Key) // a removal may have moved the value
	return fits
}

// reclaimForLock removes expired records until an accepted lock can be protected. It reports whether it can.
func (a *Admission) reclaimForLock(key []byte, grow op.Ration, deadline int64) bool {
	return a.removeEndedUntil(func() bool { return a.locks().Protects(key, grow, deadline-a.records.Now()) })
}
