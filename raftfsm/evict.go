package raftfsm

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// This file chooses the records that a full group, or a prefix over its quota, evicts. A command evicts as much as it has added.
// Sweeps evict what a lowered limit has left.

// eventsShare: events of outboxes may have one in so many bytes of the group. What they have beyond that goes first when the group is
// full, the oldest first.
const eventsShare = 4

var _ = [1]struct{}{}[uint8(op.EventKind)-lru.EventKind]

// evict keeps to the limit, as over has it. After a Store it stops before the record just written: forRecord has seen that it fits
// beside what is never evicted.
//
// Under rules it waits for the end of the command, which may still need a collection.
func (rm *room) evict() {
	switch {
	case rm.Ruled():
		rm.command.evictionDue = true
	case !rm.command.together && !rm.command.freeing:
		for rm.over(rm.committedBytes()) && (rm.settings.Routine && rm.removeEnded() || rm.evictNext()) {
		}
	}
}

// endCommand evicts what evict has put off. Quotas come first, so that a prefix over its quota takes nothing from others.
// Only the root of a collection is evicted. Its pages go as their room is needed, see ghosts.go.
func (rm *room) endCommand() {
	if rm.command.evictionDue {
		for i, g := range rm.records.grown {
			for rm.records.grown[i].bytes > 0 && rm.overQuota(g.partition) && rm.evictFrom(g.partition) {
			}
		}
		for rm.over(rm.committedBytes()) && (rm.removeEnded() || rm.evictNext()) {
		}
	}
	rm.command.evictionDue, rm.records.grown = false, reuse.Empty(rm.records.grown)
}

// overQuota reports whether a partition has something to evict for its quota.
func (rm *room) overQuota(partition int) bool {
	p := &rm.records.partitions.list[partition]
	return p.quota != 0 && p.bytes > max(p.kept, p.quota)
}

// overdue reports whether a lowered limit has left something to be evicted.
func (rm *room) overdue() bool {
	return rm.nextOverQuota(0) < len(rm.records.partitions.list) || rm.committedBytes() > rm.idleLimit() && rm.evictable() > 0
}

// nextOverQuota returns the first such partition from one on, or the number of partitions.
func (rm *room) nextOverQuota(partition int) int {
	for partition < len(rm.records.partitions.list) && !rm.overQuota(partition) {
		partition++
	}
	return partition
}

// evictOverdue evicts one record that a lowered limit has left. It advances first, before which no partition is over its quota.
func (rm *room) evictOverdue(first *int) bool {
	*first = rm.nextOverQuota(*first)
	for i := *first; i < len(rm.records.partitions.list); i++ {
		if rm.overQuota(i) && rm.evictFrom(i) {
			return true
		}
	}
	return rm.command.evicts && rm.committedBytes() > rm.limit() && rm.evictNext()
}

// evictSteps is how many records one op.Evict removes at most.
const evictSteps = 4096

// evictDownTo is for op.Evict and op.EvictOwn. It leaves the events of outboxes.
func (rm *room) evictDownTo(keep int64, spareLong bool, owner []byte) (done bool) {
	partition := anyPartition
	if len(owner) > 0 {
		partition = rm.records.partitions.of(owner)
	}
	spared := 0
	for range evictSteps {
		if rm.committedBytes() <= keep {
			return true
		}
		removed := rm.removeEnded()
		if removed {
			continue
		}
		victim, found := rm.victim(partition)
		switch {
		case !found, victim.Stamp > rm.command.stampBefore, spared == lockedVictims:
			return true
		case spareLong && rm.records.partitions.sizeOf(&victim) > op.MaxValueLimit, bytes.Equal(victim.Key, owner):
			rm.records.use(victim.Slot, bytes.Clone(victim.Key))
			spared++
		default:
			rm.records.evictRecord(&victim)
		}
	}
	return false
}

// evictable returns how many bytes eviction can free. Under rules, events keep their share.
func (rm *room) evictable() int64 {
	events := rm.records.cache.EventBytes()
	if rm.records.partitions.ruled {
		events = max(0, events-rm.settings.MaxBytes/eventsShare)
	}
	return rm.records.partitions.evictable + events
}

// fillsUp reports whether so much is used that the order of eviction soon matters.
func (rm *room) fillsUp(p *partition) bool {
	return rm.bytes() > rm.settings.MaxBytes/2 || p.quota != 0 && p.bytes > p.quota/2
}

// evictNext evicts one record of the group: an event, if there is nothing else or events have more than their share.
func (rm *room) evictNext() bool {
	event, anyEvent := rm.records.cache.OldestEvent()
	crowded := rm.records.cache.EventBytes() > rm.settings.MaxBytes/eventsShare
	victim, ok := event, anyEvent && (crowded || !rm.records.partitions.ruled)
	if !crowded || event.Stamp > rm.command.stampBefore {
		if other, anyOther := rm.victim(anyPartition); anyOther && (other.Stamp <= rm.command.stampBefore || !ok || event.Stamp > rm.command.stampBefore) {
			victim, ok = other, true
		}
	}
	if ok {
		rm.records.evictRecord(&victim)
	}
	return ok
}

func (rm *room) evictFrom(partition int) bool {
	victim, ok := rm.victim(partition)
	if ok {
		rm.records.evictRecord(&victim)
	}
	return ok
}

const anyPartition = -1

// lockedVictims is how many locked collections one search for a victim passes over. A later search continues behind them.
const lockedVictims = 64

// victim returns the next record to evict, other than events. A collection that a transaction has locked must stay, since changes
// of its pages are prepared. It counts as used instead.
func (rm *room) victim(partition int) (lru.Ref, bool) {
	for passed := 0; passed < lockedVictims; {
		r, from, ok := rm.volatileVictim(partition)
		if !ok {
			r, from, ok = rm.usualVictim(partition)
		}
		if ok && rm.pinned(&r) && rm.records.partitions.Policy(from) == lru.TTL { // a use does not change that order
			r, ok = rm.records.cache.VictimOf(from, lru.LRU, rm.command.stampBefore)
		}
		switch {
		case partition == anyPartition && (!ok || r.Stamp > rm.records.cache.Unclassified().Through) && rm.records.classifySome(): // older ones may be there
		case ok && rm.mayBeSpared(&r, from) && rm.records.classifying():
			rm.records.classifySome()
		case ok && rm.pinned(&r):
			rm.records.use(r.Slot, bytes.Clone(r.Key))
			passed++
		default:
			return r, ok
		}
	}
	return lru.Ref{}, false
}

func (rm *room) usualVictim(partition int) (r lru.Ref, from int, ok bool) {
	if partition == anyPartition {
		partition = rm.records.cache.Coldest(rm.command.stampBefore)
	}
	r, ok = rm.records.cache.VictimOf(partition, rm.records.partitions.Policy(partition), rm.command.stampBefore)
	return r, partition, ok
}

// volatileShare: the default policy spares keys without a deadline while evictable keys with one hold over one in so many bytes of the
// group's limit, or of the quota that is exceeded.
const volatileShare = 4

// volatileVictim returns the victim for that case. It is never a record that the command has written.
func (rm *room) volatileVictim(partition int) (r lru.Ref, from int, ok bool) {
	if !rm.sparesPersistent(partition) {
		return r, 0, false
	}
	if partition == anyPartition {
		partition = rm.records.cache.ColdestVolatile(rm.command.stampBefore)
	}
	r, ok = rm.records.cache.VolatileVictimOf(partition, rm.command.stampBefore)
	return r, partition, ok && r.Stamp <= rm.command.stampBefore
}

func (rm *room) sparesPersistent(partition int) bool {
	if partition == anyPartition {
		return rm.records.partitions.anyVolatileFirst && rm.records.partitions.volatile > rm.settings.MaxBytes/volatileShare
	}
	p := &rm.records.partitions.list[partition]
	return p.volatileFirst && p.volatile > p.quota/volatileShare
}

// mayBeSpared reports whether a victim would be spared if more keys with a deadline were counted.
func (rm *room) mayBeSpared(r *lru.Ref, partition int) bool {
	return r.Deadline == 0 && rm.records.partitions.list[partition].volatileFirst && int64(rm.records.cache.Expiring()) > rm.records.attached.expiring
}

func (rm *room) pinned(r *lru.Ref) bool {
	if rm.settings.Tenants && rm.records.flushed.has(r.Key, &r.Item) { // a use would bring it back
		return false
	}
	return r.Kind == uint8(op.TreeKind) && rm.txns.Locked(r.Key)
}
