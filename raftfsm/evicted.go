package raftfsm

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// With S3-FIFO, a group remembers which new records it has evicted. If such a key comes back, its record counts as used. The lists of
// these keys are attached records, so snapshots, digests and splits need nothing new. They do not count for max-bytes: otherwise an eviction
// could need room. See docs/decisions/0095-eviction-rules.md.

// evictRecord evicts a record, and remembers its key if the policy wants that.
func (rs *records) evictRecord(victim *lru.Ref) {
	if !rs.partitions.lfu(victim.Key) || victim.Used || victim.Sticky || victim.Kind == lru.EventKind {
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
	if !rs.partitions.lfu(old.Key) {
		return false
	}
	trace := rs.cache.Trace(old.Slot, hash)
	return old.Stamp != 0 || trace.In(rs.evictedList(old.Slot, trace).Value)
}

func (rs *records) evictedList(slot uint16, trace lru.Trace) lru.Ref {
	return rs.ref(slot, op.AttachedKey(slot, op.EvictedKind, binary.BigEndian.AppendUint32(nil, trace.List)))
}
