package raftfsm

import (
	"bytes"
	"slices"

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

// evict keeps to the limit, as over has it. After a Store it stops before the record just written: makeRoom has seen that it fits
// beside what is never evicted.
//
// Under rules it waits for the end of the command, which may still need a collection.
func (s *state) evict() {
	switch {
	case s.Ruled():
		s.evictionDue = true
	case !s.together && !s.freeing:
		for s.over(s.committedBytes()) && (s.settings.Routine && s.removeEnded() || s.evictNext()) {
		}
	}
}

// growth is how many bytes the current command has added to a partition with a quota.
type growth struct {
	partition int
	bytes     int64
}

func (s *state) noteGrowth(partition int, bytes int64) {
	if s.partitions.list[partition].quota == 0 {
		return
	}
	if i := slices.IndexFunc(s.grown, func(g growth) bool { return g.partition == partition }); i >= 0 {
		s.grown[i].bytes += bytes
	} else {
		s.grown = append(s.grown, growth{partition, bytes})
	}
}

// endCommand evicts what evict has put off. Quotas come first, so that a prefix over its quota takes nothing from others.
// Only the root of a collection is evicted. Its pages go as their room is needed, see ghosts.go.
func (s *state) endCommand() {
	if s.evictionDue {
		for i, g := range s.grown {
			for s.grown[i].bytes > 0 && s.overQuota(g.partition) && s.evictFrom(g.partition) {
			}
		}
		for s.over(s.committedBytes()) && (s.removeEnded() || s.evictNext()) {
		}
	}
	s.evictionDue, s.grown = false, reuse.Empty(s.grown)
}

// overQuota reports whether a partition has something to evict for its quota.
func (s *state) overQuota(partition int) bool {
	p := &s.partitions.list[partition]
	return p.quota != 0 && p.bytes > max(p.kept, p.quota)
}

// overdue reports whether a lowered limit has left something to be evicted.
func (s *state) overdue() bool {
	for i := range s.partitions.list {
		if s.overQuota(i) {
			return true
		}
	}
	return s.committedBytes() > s.idleLimit() && s.evictable() > 0
}

// evictOverdue evicts one such record.
func (s *state) evictOverdue() bool {
	for i := range s.partitions.list {
		if s.overQuota(i) && s.evictFrom(i) {
			return true
		}
	}
	return s.evicts && s.committedBytes() > s.limit() && s.evictNext()
}

// evictable returns how many bytes eviction can free. Under rules, events keep their share.
func (s *state) evictable() int64 {
	events := s.cache.EventBytes()
	if s.partitions.ruled {
		events = max(0, events-s.settings.MaxBytes/eventsShare)
	}
	return s.partitions.evictable + events
}

// fillsUp reports whether so much is used that the order of eviction soon matters.
func (s *state) fillsUp(p *partition) bool {
	return s.bytes() > s.settings.MaxBytes/2 || p.quota != 0 && p.bytes > p.quota/2
}

// evictNext evicts one record of the group: an event, if there is nothing else or events have more than their share.
func (s *state) evictNext() bool {
	event, anyEvent := s.cache.OldestEvent()
	crowded := s.cache.EventBytes() > s.settings.MaxBytes/eventsShare
	victim, ok := event, anyEvent && (crowded || !s.partitions.ruled)
	if !crowded || event.Stamp > s.began {
		if other, anyOther := s.victim(anyPartition); anyOther && (other.Stamp <= s.began || !ok || event.Stamp > s.began) {
			victim, ok = other, true
		}
	}
	if ok {
		s.evictRecord(&victim)
	}
	return ok
}

func (s *state) evictFrom(partition int) bool {
	victim, ok := s.victim(partition)
	if ok {
		s.evictRecord(&victim)
	}
	return ok
}

const anyPartition = -1

// lockedVictims is how many locked collections one search for a victim passes over. A later search continues behind them.
const lockedVictims = 64

// victim returns the next record to evict, other than events. A collection that a transaction has locked must stay, since changes
// of its pages are prepared. It counts as used instead.
func (s *state) victim(partition int) (lru.Ref, bool) {
	for passed := 0; passed < lockedVictims; {
		r, from, ok := s.volatileVictim(partition)
		if !ok {
			r, from, ok = s.usualVictim(partition)
		}
		if ok && s.pinned(&r) && s.partitions.Policy(from) == lru.TTL { // a use does not change that order
			r, ok = s.cache.VictimOf(from, lru.LRU, s.began)
		}
		switch {
		case partition == anyPartition && (!ok || r.Stamp > s.cache.Unclassified().Through) && s.classifySome(): // older ones may be there
		case ok && s.mayBeSpared(&r, from) && s.classifying():
			s.classifySome()
		case ok && s.pinned(&r):
			s.use(r.Slot, bytes.Clone(r.Key))
			passed++
		default:
			return r, ok
		}
	}
	return lru.Ref{}, false
}

func (s *state) usualVictim(partition int) (r lru.Ref, from int, ok bool) {
	if partition == anyPartition {
		partition = s.cache.Coldest(s.began)
	}
	r, ok = s.cache.VictimOf(partition, s.partitions.Policy(partition), s.began)
	return r, partition, ok
}

// volatileShare: the default policy spares keys without a deadline while evictable keys with one hold over one in so many bytes of the
// group's limit, or of the quota that is exceeded.
const volatileShare = 4

// volatileVictim returns the victim for that case. It is never a record that the command has written.
func (s *state) volatileVictim(partition int) (r lru.Ref, from int, ok bool) {
	if !s.sparesPersistent(partition) {
		return r, 0, false
	}
	if partition == anyPartition {
		partition = s.cache.ColdestVolatile(s.began)
	}
	r, ok = s.cache.VolatileVictimOf(partition, s.began)
	return r, partition, ok && r.Stamp <= s.began
}

func (s *state) sparesPersistent(partition int) bool {
	if partition == anyPartition {
		return s.partitions.anyVolatileFirst && s.partitions.volatile > s.settings.MaxBytes/volatileShare
	}
	p := &s.partitions.list[partition]
	return p.volatileFirst && p.volatile > p.quota/volatileShare
}

// mayBeSpared reports whether a victim would be spared if more keys with a deadline were counted.
func (s *state) mayBeSpared(r *lru.Ref, partition int) bool {
	return r.Deadline == 0 && s.partitions.list[partition].volatileFirst && int64(s.cache.Expiring()) > s.attached.expiring
}

func (s *state) pinned(r *lru.Ref) bool { return r.Kind == uint8(op.TreeKind) && s.Locked(r.Key) }

func (s *state) countEvicted(r *lru.Ref) {
	s.counts.evicted++
	if r.Kind > lru.OwnKinds {
		return
	}
	i := s.partitions.of(r.Key)
	s.partitions.list[i].evicted.Add(1)
	if s.partitions.list[i].inherits && r.Deadline == 0 {
		s.counts.evictedPersistent++
	}
}
