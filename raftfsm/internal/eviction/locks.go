package eviction

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/rule"
)

// Locks of Redis clients are protected within a share of the group. A further lock is stored without protection.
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

// yieldsShare reports whether the locks under a policy leave the share of the other policies untouched.
func yieldsShare(policy rule.Policy) bool {
	return evictsAllKeys(policy) || policy == rule.NoEviction
}

// EvictsAllKeys reports whether writes may count on the eviction of any key.
func (b Behavior) EvictsAllKeys(policy rule.Policy) bool {
	return b.admitsByPolicy() && evictsAllKeys(policy)
}

// AcceptsAnyLock reports whether a lock is stored even if the share of locks is full.
func (b Behavior) AcceptsAnyLock(policy rule.Policy) bool {
	return b.lenientWithLocks() || b.admitsByPolicy() && yieldsShare(policy)
}

// StaysSticky reports whether an unprotected string that was set with NX is evicted after other keys. Under an allkeys policy, that holds
// only for a short one without a deadline: its EXPIRE may be on the way.
func (b Behavior) StaysSticky(policy rule.Policy, length int, deadline int64) bool {
	return !b.lenientWithLocks() || !evictsAllKeys(policy) || length <= op.MaxLockToken && deadline == 0
}

// Locks answers whether the shares can take another lock.
type Locks struct {
	Behavior
	Partitions *Partitions
	Bytes      int64 // of all protected locks
}

// Protects reports whether an accepted lock fits into its share. ttl is in ms.
func (l Locks) Protects(key []byte, grow op.Ration, ttl int64) bool {
	share := int64(locksShare)
	if ttl <= briefLockTTL {
		share = briefLocksShare
	}
	p := l.Partitions.At(l.Partitions.Of(key))
	if !yieldsShare(p.policy) {
		return l.Admits(grow) || l.unyielding()+grow.Locks <= l.settings.MaxBytes/share
	}
	withinQuota := p.Quota == 0 || p.Unevictable+grow.Locks <= p.Quota/share
	return withinQuota && l.Bytes+grow.Locks <= l.settings.MaxBytes/share
}

// Admits reports whether locks fit into the share of the default and volatile policies. Below level 60, others are refused.
func (l Locks) Admits(grow op.Ration) bool { return l.unyielding()+grow.Locks <= l.limit(grow.Granted) }

func (l Locks) unyielding() int64 {
	if !l.admitsByPolicy() {
		return l.Bytes
	}
	return l.Bytes - l.Partitions.yieldingLocks
}

func (l Locks) limit(granted bool) int64 {
	if granted {
		return l.settings.MaxBytes / grantedShare
	}
	return l.settings.MaxBytes / locksShare
}
