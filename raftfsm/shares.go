package raftfsm

import (
	"fmt"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/rule"
)

// Each part of a ration may have one byte in so many bytes of the group.
const (
	nodesShare   = 10
	locksShare   = 4
	grantedShare = 2 // of all locks, with those that were granted before locksShare was used up
)

// forShares removes expired records until grow more bytes fit into their shares.
func (rm *room) forShares(grow op.Ration) *op.Error {
	if rm.command.promised {
		return nil
	}
	has, share := &rm.records.attached.rationed, rm.settings.MaxBytes/nodesShare
	if !rm.removeEndedUntil(func() bool { return grow.Nodes <= 0 || has.Nodes+grow.Nodes <= share }) {
		return &op.Error{Kind: op.KindOutOfMemory, Message: fmt.Sprintf(
			"answers kept under idempotency keys have %d bytes of the group, and their share is %d, a tenth of the setting max-bytes: let keys end sooner, or raise it",
			has.Nodes, share)}
	}
	share = rm.settings.MaxBytes / locksShare
	if grow.Granted {
		share = rm.settings.MaxBytes / grantedShare
	}
	if !rm.removeEndedUntil(func() bool { return grow.Locks <= 0 || rm.refusableLockBytes()+grow.Locks <= share }) {
		return &op.Error{Kind: op.KindOutOfMemory, Message: fmt.Sprintf(
			"locks, which are keys set with NX, have %d bytes of the group, and their share is %d, a quarter of the setting max-bytes: set cached values without NX, or raise it",
			rm.refusableLockBytes(), share)}
	}
	return nil
}

// Locks of Redis clients are protected within a share of the group. Under most policies a further lock is refused, see forShares.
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
	return s.settings.SafeEviction && evictsAllKeys(s.records.partitions.policyOf(key))
}

// AcceptsAnyLock reports whether a lock at key is stored even if the share of locks is full.
func (rm *room) AcceptsAnyLock(key []byte) bool {
	return rm.settings.SafeEviction && acceptsAnyLock(rm.records.partitions.policyOf(key))
}

// demoteExcessLock makes r sticky instead of protected if it is such a lock, and the share is full. r replaces old.
func (rm *room) demoteExcessLock(old *lru.Ref, r *op.Record) {
	if !r.Lock || !rm.AcceptsAnyLock(old.Key) {
		return
	}
	grow := lru.Cost(len(old.Key), len(r.Value))
	if isClientLock(&old.Item) {
		grow = int64(len(r.Value) - len(old.Value))
	}
	if grow <= 0 {
		return
	}
	fits := rm.makeRoomInLockShare(old.Key, grow, r.Deadline)
	r.Lock = fits
	r.Protected = fits
	r.Sticky = true
}

// makeRoomInLockShare removes expired records until such a lock fits into the share of the group and of its quota. It reports whether it
// does.
func (rm *room) makeRoomInLockShare(key []byte, grow, deadline int64) bool {
	share := int64(locksShare)
	if deadline <= rm.time+briefLockTTL {
		share = briefLocksShare
	}
	p := &rm.records.partitions.list[rm.records.partitions.of(key)]
	return rm.removeEndedUntil(func() bool {
		withinQuota := p.quota == 0 || p.kept+grow <= p.quota/share
		return withinQuota && rm.records.attached.rationed.Locks+grow <= rm.settings.MaxBytes/share
	})
}

// refusableLockBytes returns the bytes of the locks that count when a further one may be refused.
func (rm *room) refusableLockBytes() int64 {
	if !rm.settings.SafeEviction {
		return rm.records.attached.rationed.Locks
	}
	return rm.records.attached.rationed.Locks - rm.records.partitions.acceptedLocks
}

func isClientLock(it *lru.Item) bool { return it.Kind == uint8(op.ClientLockKind) && it.Protected }

// forLock reports whether the record may be protected as a lock of a Redis client.
func (rm *room) forLock(r *lru.Ref, deadline int64) (fits bool) {
	cost := lru.Cost(len(r.Key), len(r.Value))
	if rm.AcceptsAnyLock(r.Key) {
		fits = rm.makeRoomInLockShare(r.Key, cost, deadline)
	} else {
		fits = rm.Room(cost, op.Ration{Locks: cost, Granted: rm.settings.Corrected}) == nil
	}
	r.Item, _ = rm.records.cache.Seek(r.Slot, r.Key) // a removal may have moved the value
	return fits
}
