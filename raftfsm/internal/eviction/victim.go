package eviction

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

const (
	// AnyPartition stands for the whole group.
	AnyPartition = -1
	// MaxSkipped is how many records one search for a victim passes over. A later search continues behind them.
	MaxSkipped = 64
	// volatileShare: the default policy spares keys without a deadline while evictable keys with one hold more than this share.
	volatileShare = 4
)

var _ = [1]struct{}{}[uint8(op.EventKind)-lru.EventKind]

// Keyspace is what a [Selector] needs beside the cache and the counts.
type Keyspace interface {
	// Pinned reports whether a key must stay, because a transaction has prepared changes of its pages, or the removal of its deadline.
	Pinned(root lru.Ref) bool
	// Use makes a record the most recently used.
	Use(r lru.Ref)
	// HasVolatileKeys reports whether any key of a client has a deadline.
	HasVolatileKeys() bool
}

// Selector chooses victims during one command.
type Selector struct {
	Cache       *lru.Cache
	Partitions  *Partitions
	Keyspace    Keyspace
	MaxBytes    int64
	KeepsEvents bool // see Behavior
	// StampBefore is the cache's stamp before the command. Records with higher ones are its own.
	StampBefore uint64
}

// Next returns the victim of a full group, which is a key or an event. Under rules, events keep their share.
func (s *Selector) Next() (lru.Ref, bool) {
	if s.Cache.EventBytes() == 0 || s.KeepsEvents {
		return s.NextKey(AnyPartition)
	}
	event, hasEvent := s.Cache.OldestEvent()
	overShare := s.Cache.EventBytes() > s.MaxBytes/eventsShare
	hasEvent = hasEvent && (overShare || !s.Partitions.ruled)
	olderEvent := hasEvent && !s.justWritten(&event)
	if olderEvent && overShare {
		return event, true
	}
	key, hasKey := s.NextKey(AnyPartition)
	if !hasKey || olderEvent && s.justWritten(&key) {
		return event, hasEvent
	}
	return key, true
}

// NextKey returns the victim of a partition, which is no event. A pinned collection counts as used instead.
func (s *Selector) NextKey(partition int) (lru.Ref, bool) {
	for skipped := 0; skipped < MaxSkipped; {
		r, from, found := s.volatileVictim(partition)
		if !found {
			r, from, found = s.policyVictim(partition)
		}
		if found && s.pinned(&r) && s.Partitions.Policy(from) == lru.TTL { // a use does not change that order
			r, found = s.Cache.VictimOf(from, lru.LRU, s.StampBefore)
		}
		olderMayBeUnclassified := partition == AnyPartition && (!found || r.Stamp > s.Cache.Unclassified().Through)
		if olderMayBeUnclassified {
			progressed := s.Partitions.ClassifySome(s.Cache)
			if progressed {
				continue
			}
		}
		switch {
		case found && s.mayBeSpared(&r, from):
			s.Partitions.ClassifySome(s.Cache)
		case found && s.pinned(&r):
			s.Keyspace.Use(r)
			skipped++
		default:
			return r, found
		}
	}
	return lru.Ref{}, false
}

func (s *Selector) policyVictim(partition int) (r lru.Ref, from int, found bool) {
	if partition == AnyPartition {
		partition = s.Cache.Coldest(s.StampBefore)
	}
	r, found = s.Cache.VictimOf(partition, s.Partitions.Policy(partition), s.StampBefore)
	return r, partition, found
}

// volatileVictim returns the victim while keys without a deadline are spared. It is never a record that the command has written.
func (s *Selector) volatileVictim(partition int) (r lru.Ref, from int, found bool) {
	if !s.sparesPersistent(partition) {
		return r, 0, false
	}
	if partition == AnyPartition {
		partition = s.Cache.ColdestVolatile(s.StampBefore)
	}
	r, found = s.Cache.VolatileVictimOf(partition, s.StampBefore)
	return r, partition, found && !s.justWritten(&r)
}

func (s *Selector) sparesPersistent(partition int) bool {
	if partition == AnyPartition {
		return s.Partitions.anyVolatileFirst && s.Partitions.volatile > s.MaxBytes/volatileShare
	}
	p := s.Partitions.At(partition)
	return p.volatileFirst && p.volatile > p.Quota/volatileShare
}

// mayBeSpared reports whether a victim could be spared once the unclassified keys with a deadline are counted.
func (s *Selector) mayBeSpared(r *lru.Ref, partition int) bool {
	classifying := s.Cache.Unclassified().Through != 0
	return classifying && r.Deadline == 0 && s.Partitions.At(partition).volatileFirst && s.Keyspace.HasVolatileKeys()
}

func (s *Selector) pinned(r *lru.Ref) bool {
	return s.Keyspace.Pinned(*r)
}

func (s *Selector) justWritten(r *lru.Ref) bool { return r.Stamp > s.StampBefore }
