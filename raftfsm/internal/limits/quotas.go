package limits

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm/internal/eviction"
)

// This file answers the operations that check their quotas before they write, see op.Quotas.

// QuotaLeft returns the quota of a key, or 0, and how many more bytes of it may be unevictable.
func (a *Admission) QuotaLeft(key []byte) (quota int, left int64) {
	quota = a.records.Partitions().Of(key)
	p := a.records.Partitions().At(quota)
	if p.Quota == 0 {
		return 0, 0
	}
	return quota, eviction.Overcommit(p.Quota, a.command.overcommit) - p.Unevictable
}

// OverQuota returns the refusal of a write that exceeds a quota.
func (a *Admission) OverQuota(quota int, grow int64) *op.Error {
	return a.Limits().QuotaFull(a.records.Partitions().At(quota), grow)
}

// SizeOf returns the logical bytes of a key, with all pages.
func (a *Admission) SizeOf(key []byte) int64 {
	if r := a.records.Find(key); r.Stamp != 0 && !a.records.Flushed(key, &r.Item) {
		return a.records.Partitions().SizeOf(&r)
	}
	return 0
}

// KeptBytes returns the logical bytes of the record at key and of its pages, or 0 if they can be evicted. A write that replaces the
// record frees that much of the room that eviction cannot free.
func (a *Admission) KeptBytes(key []byte) int64 {
	r := a.records.Find(key)
	_, evictable := a.records.Partitions().Classify(key, r.Kind, r.Protected, r.Deadline != 0)
	if r.Stamp == 0 || evictable || a.records.Absent(key, &r.Item, a.records.Now()) {
		return 0
	}
	return a.records.Partitions().SizeOf(&r)
}

// EvictsAllKeys reports whether key has an allkeys policy.
func (a *Admission) EvictsAllKeys(key []byte) bool {
	return a.records.Behavior().EvictsAllKeys(a.records.Partitions().PolicyOf(key))
}
