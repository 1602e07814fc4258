package eviction

import (
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/rule"
)

// Locks of Redis clients are protected within a share of the group. Under most policies a further lock is refused. The allkeys policies
// and noeviction accept it as a sticky record.
const (
	locksShare = 4
	// briefLocksShare is larger, so that values cached with NX leave memory for the usual locks.
	briefLocksShare = 3
	briefLockTTL    = 60_000 // ms
	// grantedShare is for a lock that SETNX has granted, and that gets its deadline now.
	grantedShare = 2
)

// IsLock reports whether a record is protected as the lock of a Redis client.
func IsLock(it *lru.Item) bool { return it.Kind == uint8(op.ClientLockKind) && it.Protected }

func evictsAllKeys(policy rule.Policy) bool { return policy.WithLFU(false) == rule.AllKeysLRU }

func acceptsAnyLock(policy rule.Policy) bool {
	return evictsAllKeys(policy) || policy == rule.NoEviction
}

// EvictsAllKeys reports whether writes may count on the eviction of any key.
func (b Behavior) EvictsAllKeys(policy rule.Policy) bool {
	return b.admitsByPolicy() && evictsAllKeys(policy)
}

// AcceptsAnyLock reports whether a lock is stored even if the share of locks is full.
func (b Behavior) AcceptsAnyLock(policy rule.Policy) bool {
	return b.admitsByPolicy() && acceptsAnyLock(policy)
}

// Locks answers whether the shares can take another lock.
type Locks struct {
	Behavior
	Partitions *Partitions
	Bytes      int64 // of all protected locks
}

// Protects reports whether an accepted lock fits into the share of the group and of its quota. ttl is in ms.
func (l Locks) Protects(key []byte, grow, ttl int64) bool {
	share := int64(locksShare)
	if ttl <= briefLockTTL {
		share = briefLocksShare
	}
	p := l.Partitions.At(l.Partitions.Of(key))
	withinQuota := p.Quota == 0 || p.Unevictable+grow <= p.Quota/share
	return withinQuota && l.Bytes+grow <= l.settings.MaxBytes/share
}

// Admits reports whether locks fit that would otherwise be refused.
func (l Locks) Admits(grow op.Ration) bool { return l.refusable()+grow.Locks <= l.limit(grow.Granted) }

func (l Locks) refusable() int64 {
	if !l.admitsByPolicy() {
		return l.Bytes
	}
	return l.Bytes - l.Partitions.acceptedLocks
}

func (l Locks) limit(granted bool) int64 {
	if granted {
		return l.settings.MaxBytes / grantedShare
	}
	return l.settings.MaxBytes / locksShare
}
