package raftfsm

import (
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/rule"
)

// Locks of Redis clients are protected within a share of the group. Under most policies a further lock is refused, see attached.go.
// With the setting SafeEviction, the allkeys policies and noeviction accept it as a sticky record.
// See docs/decisions/0095-eviction-rules.md.

// Under these policies, brief locks have a larger share. So values that are cached with NX leave room for the usual locks.
const (
	briefLockTTL    = 60_000 // ms
	briefLocksShare = 3
)

func evictsAllKeys(policy rule.Policy) bool { return policy.WithLFU(false) == rule.AllKeysLRU }

func acceptsAnyLock(policy rule.Policy) bool {
	return evictsAllKeys(policy) || policy == rule.NoEviction
}

// EvictsAllKeys reports whether key has an allkeys policy. It is false without the setting SafeEviction.
func (s *state) EvictsAllKeys(key []byte) bool {
	return s.settings.SafeEviction && evictsAllKeys(s.partitions.policyOf(key))
}

// AcceptsAnyLock reports whether a lock at key is stored even if the share of locks is full.
func (s *state) AcceptsAnyLock(key []byte) bool {
	return s.settings.SafeEviction && acceptsAnyLock(s.partitions.policyOf(key))
}

// demoteExcessLock makes r sticky instead of protected if it is such a lock, and the share is full. r replaces old.
func (s *state) demoteExcessLock(old *lru.Ref, r *op.Record) {
	if !r.Lock || !s.AcceptsAnyLock(old.Key) {
		return
	}
	grow := lru.Cost(len(old.Key), len(r.Value))
	if isClientLock(&old.Item) {
		grow = int64(len(r.Value) - len(old.Value))
	}
	if grow <= 0 {
		return
	}
	fits := s.makeRoomInLockShare(old.Key, grow, r.Deadline)
	r.Lock = fits
	r.Protected = fits
	r.Sticky = true
}

// makeRoomInLockShare removes expired records until such a lock fits into the share of the group and of its quota. It reports whether it
// does.
func (s *state) makeRoomInLockShare(key []byte, grow, deadline int64) bool {
	share := int64(locksShare)
	if deadline <= s.time+briefLockTTL {
		share = briefLocksShare
	}
	p := &s.partitions.list[s.partitions.of(key)]
	return s.removeEndedUntil(func() bool {
		withinQuota := p.quota == 0 || p.kept+grow <= p.quota/share
		return withinQuota && s.attached.rationed.Locks+grow <= s.settings.MaxBytes/share
	})
}

// refusableLockBytes returns the bytes of the locks that count when a further one may be refused.
func (s *state) refusableLockBytes() int64 {
	if !s.settings.SafeEviction {
		return s.attached.rationed.Locks
	}
	return s.attached.rationed.Locks - s.partitions.acceptedLocks
}

func isClientLock(it *lru.Item) bool { return it.Kind == uint8(op.ClientLockKind) && it.Protected }
