package raftfsm

import (
	"bytes"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/eviction"
	"github.com/ringraft/ringraft/raftfsm/internal/sessions"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// evictor keeps the records, sessions and transactions of a group within its limit and its quotas. A write takes three steps:
//
//  1. Admission removes what has expired. It refuses the write if eviction cannot free enough (admit.go).
//  2. The write changes the records.
//  3. evict frees as much as the write has added. Sweeps evict what a lowered limit has left.
//
// Package eviction computes the limits and chooses the victims. The evictor removes them.
type evictor struct {
	*env
	command  *command
	sessions *sessions.Table
	txns     *txns.Table
	records  *records
	flushes  *flushes

	// pages is the whole state, only for op.RemovePages. That rewrites the inner pages of a tree, as any operation would.
	pages op.State

	// backlog is how many more records the current entry may remove for a lowered limit. Each entry begins with maxBacklog.
	backlog int
}

// maxBacklog is how many records an entry evicts beyond those for its own writes. So a limit lowered by gigabytes stalls nobody.
const maxBacklog = 512

// evict restores the limit after a write. It stops before the record just written, which admission has found to fit.
//
// Under rules it waits for the end of the command, which may still need a collection.
func (ev *evictor) evict() {
	switch {
	case ev.records.ruled():
		ev.command.evictionDue = true
	case !ev.command.together && !ev.command.freeing:
		ev.evictToLimit(ev.behavior().ExpiresBetweenEvictions())
	}
}

// keepLimit restores the limit after a change of settings, sessions or transactions.
func (ev *evictor) keepLimit() {
	ev.reclaim(0)
	ev.evict()
}

// endCommand evicts what evict has put off. Quotas come first, so that a prefix over its quota takes nothing from others.
func (ev *evictor) endCommand() {
	if ev.command.evictionDue {
		for i := range ev.records.grown {
			ev.evictToQuota(i)
		}
		ev.evictToLimit(true)
	}
	ev.command.evictionDue = false
	ev.records.grown = reuse.Empty(ev.records.grown)
}

func (ev *evictor) evictToLimit(endedFirst bool) {
	for removed := true; removed && ev.mustFree(0); {
		removed = endedFirst && ev.removeEnded()
		if !removed {
			removed = ev.evictNext()
		}
	}
}

// evictToQuota takes back the growth records.grown[i], as far as it exceeds the quota.
func (ev *evictor) evictToQuota(i int) {
	partition := ev.records.grown[i].partition
	p := ev.records.partitions.At(partition)
	for removed := true; removed && ev.records.grown[i].bytes > 0 && p.OverQuota(); {
		removed = ev.evictFrom(partition)
	}
}

// mustFree reports whether a record must go before grow more bytes fit. If only a lowered limit is the cause, each call uses up some backlog.
func (ev *evictor) mustFree(grow int64) bool {
	usage, limits := ev.usage(), ev.records.limits()
	bytes := limits.Committed(usage) + grow
	idle := !ev.command.evicts || ev.command.sparesSessions
	if bytes <= limits.Max() || idle && bytes <= limits.Idle(usage) {
		return false
	}
	if bytes <= ev.command.bytesBefore {
		ev.backlog--
		return ev.backlog >= 0
	}
	return true
}

// evictNext evicts one record of the group. Of a collection it evicts only the root, see tombstones.go.
func (ev *evictor) evictNext() bool {
	selector := ev.selector()
	victim, found := selector.Next()
	if found {
		ev.records.evictRecord(&victim)
	}
	return found
}

func (ev *evictor) evictFrom(partition int) bool {
	selector := ev.selector()
	victim, found := selector.NextKey(partition)
	if found {
		ev.records.evictRecord(&victim)
	}
	return found
}

// overdue reports whether a lowered limit has left something to be evicted.
func (ev *evictor) overdue() bool {
	p := &ev.records.partitions
	return p.NextOverQuota(0) < p.Partitions() || ev.committedBytes() > ev.records.limits().Idle(ev.usage()) && ev.records.evictable() > 0
}

// evictOverdue evicts one record that a lowered limit has left. It advances first, before which no partition is over its quota.
func (ev *evictor) evictOverdue(first *int) bool {
	p := &ev.records.partitions
	*first = p.NextOverQuota(*first)
	for i := *first; i < p.Partitions(); i = p.NextOverQuota(i + 1) {
		removed := ev.evictFrom(i)
		if removed {
			return true
		}
	}
	if !ev.command.evicts || ev.committedBytes() <= ev.records.limits().Max() {
		return false
	}
	return ev.evictNext()
}

// evictSteps is how many records one op.Evict removes at most.
const evictSteps = 4096

// evictDownTo is for op.Evict and op.EvictOwn. It leaves the events of outboxes.
func (ev *evictor) evictDownTo(keep int64, spareLong bool, owner []byte) (done bool) {
	partition := eviction.AnyPartition
	if len(owner) > 0 {
		partition = ev.records.partitions.Of(owner)
	}
	spared := 0
	for range evictSteps {
		if ev.committedBytes() <= keep {
			return true
		}
		removed := ev.removeEnded()
		if removed {
			continue
		}
		selector := ev.selector()
		victim, found := selector.NextKey(partition)
		switch {
		case !found, victim.Stamp > ev.command.stampBefore, spared == eviction.MaxSkipped:
			return true
		case spareLong && ev.records.partitions.SizeOf(&victim) > op.MaxValueLimit, bytes.Equal(victim.Key, owner):
			ev.Use(victim)
			spared++
		default:
			ev.records.evictRecord(&victim)
		}
	}
	return false
}

func (ev *evictor) selector() eviction.Selector {
	return eviction.Selector{
		Cache: ev.records.cache, Partitions: &ev.records.partitions, Keyspace: ev, MaxBytes: ev.settings.MaxBytes, StampBefore: ev.command.stampBefore,
		KeepsEvents: ev.behavior().KeepsEvents(),
	}
}

// The evictor is the selector's eviction.Keyspace.

func (ev *evictor) Pinned(root lru.Ref) bool {
	if ev.txns.NumLocked() == 0 || ev.behavior().UnpinsFlushed() && ev.records.flushed.has(root.Key, &root.Item) {
		return false
	}
	if root.Kind == uint8(op.TreeKind) {
		return ev.txns.Locked(root.Key)
	}
	amendment := ev.txns.AmendmentOf(ev.slotHash, root.Key)
	return amendment != nil && amendment.Record.Deadline == 0 // the policy may spare it then
}

func (ev *evictor) Use(r lru.Ref) { ev.records.use(r.Slot, bytes.Clone(r.Key)) }

func (ev *evictor) HasVolatileKeys() bool {
	return int64(ev.records.cache.Expiring()) > ev.records.attached.expiring
}

// With S3-FIFO, a group remembers which new records it has evicted. If such a key comes back, its record counts as used. The lists of
// these keys are attached records, so snapshots, digests and splits need nothing new. They do not count for max-bytes: otherwise an eviction
// could need memory. See docs/decisions/0095-eviction-rules.md.

// evictRecord evicts a record, and remembers its key if the policy wants that.
func (rs *records) evictRecord(victim *lru.Ref) {
	if !rs.partitions.LFU(victim.Key) || victim.Used || victim.Sticky || victim.Kind == lru.EventKind {
		rs.change(evicted, victim, lru.Item{})
		return
	}
	trace := rs.cache.Trace(victim.Slot, xxhash.Sum64(victim.Key))
	rs.change(evicted, victim, lru.Item{})
	list := rs.evictedList(victim.Slot, trace)
	rs.change(noted, &list, lru.Item{Value: trace.AddTo(list.Value), Kind: uint8(op.EvictedKind), Protected: true})
}

// usedAgain reports whether a record that is being stored goes to the queue of used records. hash is that of its key.
func (rs *records) usedAgain(old *lru.Ref, hash uint64) bool {
	if !rs.partitions.LFU(old.Key) {
		return false
	}
	trace := rs.cache.Trace(old.Slot, hash)
	return old.Stamp != 0 || trace.In(rs.evictedList(old.Slot, trace).Value)
}

func (rs *records) evictedList(slot uint16, trace lru.Trace) lru.Ref {
	return rs.ref(slot, op.AttachedKey(slot, op.EvictedKind, binary.BigEndian.AppendUint32(nil, trace.List)))
}
