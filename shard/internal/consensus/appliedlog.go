package consensus

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// appliedLog counts the entries that were applied since the last snapshot. Those before the start of
// the process are applied again, so they count, too.
type appliedLog struct{ entries, bytes atomic.Int64 }

// add returns the replay cost of the entries.
func (a *appliedLog) add(logs []*raft.Log) int64 {
	bytes := int64(dataBytes(logs))
	a.count(int64(len(logs)), bytes)
	return replayCost(int64(len(logs)), bytes)
}

func (a *appliedLog) count(entries, bytes int64) {
	a.entries.Add(entries)
	a.bytes.Add(bytes)
}

// forget begins anew, for a snapshot. If that fails, undo counts the entries again.
func (a *appliedLog) forget() (undo func()) {
	entries := a.entries.Swap(0)
	bytes := a.bytes.Swap(0)
	return func() { a.count(entries, bytes) }
}

// trailing returns how many entries of average size have keepBytes.
func (a *appliedLog) trailing() uint64 {
	entries, bytes := a.entries.Load(), max(a.bytes.Load(), 1)
	return uint64(min(max(entries*keepBytes/bytes, leastTrailing), mostTrailing))
}

// long reports whether there are most entries or more.
func (a *appliedLog) long(most uint64) bool { return a.entries.Load() >= int64(most) }

// large reports whether the entries have more bytes than they may. share is the replica's share of
// nodeLogBytes, and replay is the cost that they may have beyond that.
func (a *appliedLog) large(share, replay int64) bool {
	return a.bytes.Load() >= max(share, replay/byteCost)
}

func (a *appliedLog) replayCost() int64 { return replayCost(a.entries.Load(), a.bytes.Load()) }

// replayCost returns how many bytes of state load in the time that a replay of entries with so many bytes takes.
func replayCost(entries, bytes int64) int64 { return entries*entryCost + bytes*byteCost }
