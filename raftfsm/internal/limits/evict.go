package limits

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/eviction"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
)

// Evictor frees as much as a command has added. Each command runs between Begin and End.
type Evictor struct{ expirer }

// maxBacklog is how many records an entry evicts beyond those for its own writes. So a limit lowered by gigabytes stalls nobody.
const maxBacklog = 512

// MaxPerEntry is about how many records an entry can evict for other reasons than its own writes.
const MaxPerEntry = evictSteps + maxBacklog

// BeginEntry comes before the first command of an entry.
func (ev *Evictor) BeginEntry() { ev.command.backlog = maxBacklog }

// Begin begins the next operation. What earlier ones have stored may then be evicted.
func (ev *Evictor) Begin() {
	ev.End()
	ev.command.bytesBefore = ev.Committed()
	ev.command.stampBefore = ev.records.Cache().Stamp()
	ev.command.evicts = false
	ev.command.sparesSessions = false
}

// End evicts what Evict has put off. Quotas come first, so that a prefix over its quota takes nothing from others.
func (ev *Evictor) End() {
	if ev.command.evictionDue {
		for i := range ev.records.Growth().Len() {
			ev.evictToQuota(i)
		}
		ev.evictToLimit(true)
	}
	ev.command.evictionDue = false
	ev.records.Growth().Reset()
}

// EvictFor restores the limit after a record was stored at key.
func (ev *Evictor) EvictFor(key []byte) {
	traits := records.TraitsOf(key)
	if !traits.Has(records.Staged) && !ev.exempt(traits) {
		ev.command.evicts = true
	}
	ev.Evict()
}

// Evict restores the limit after a write. It stops before the record just written, which admission has found to fit.
//
// Under rules it waits for the end of the command, which may still need a collection.
func (ev *Evictor) Evict() {
	switch {
	case ev.Ruled():
		ev.command.evictionDue = true
	case !ev.command.together && !ev.command.freeing:
		ev.evictToLimit(ev.records.Behavior().ExpiresBetweenEvictions())
	}
}

// KeepLimit restores the limit after a change of settings, sessions or transactions.
func (ev *Evictor) KeepLimit() {
	ev.Reclaim(0)
	ev.Evict()
}

// Together calls run and evicts only after it.
func (ev *Evictor) Together(run func()) {
	outer := ev.command.together
	ev.command.together = true
	run()
	ev.command.together = outer
	if !outer {
		ev.Evict()
	}
}

// Admitted is Together for a write that has its room. None of its changes is refused.
func (ev *Evictor) Admitted(run func()) {
	outer := ev.command.admitted
	ev.command.admitted = true
	ev.Together(run)
	ev.command.admitted = outer
}

// Configure applies new settings, unless the current ones are newer. Protected records, sessions
// and transactions stay even if they alone exceed the new limit. Then every Store fails until
// enough of them is removed.
func (ev *Evictor) Configure(settings op.GroupSettings) {
	current := ev.records.Settings()
	if settings.Epoch < current.Epoch {
		return
	}
	ev.command.evicts = settings.MaxBytes < current.MaxBytes
	ev.records.SetSettings(settings)
	ev.KeepLimit()
}

// Sweep removes records that have moved to another group, then flushed records and those past their deadline, then
// sessions that have ended, then what is kept of transactions past its end; the earliest first. Then
// it classifies records under changed rules, and evicts what a lowered limit has left.
func (ev *Evictor) Sweep(limit int) int {
	n := ev.removeForeign(limit)
	n += ev.sweepFlushed(limit - n)
	ev.command.evicts = !ev.records.Behavior().ReservesForTables() || ev.Committed() > ev.Limits().Idle(ev.Usage())
	partition := 0
	for n < limit && (ev.removeEnded() || ev.records.Order().ClassifySome() || ev.evictOverdue(&partition)) {
		n++
	}
	return n
}

func (ev *Evictor) evictToLimit(endedFirst bool) {
	for removed := true; removed && ev.mustFree(0); {
		removed = endedFirst && ev.removeEnded()
		if !removed {
			removed = ev.evictNext()
		}
	}
}

// evictToQuota takes back the i-th growth of the command, as far as it exceeds its quota.
func (ev *Evictor) evictToQuota(i int) {
	for removed := true; removed; {
		partition, grown := ev.records.Growth().At(i)
		if grown <= 0 || !ev.records.Partitions().At(partition).OverQuota() {
			return
		}
		removed = ev.evictFrom(partition)
	}
}

// evictNext evicts one record of the group. Of a collection it evicts only the root, which leaves a tombstone.
func (ev *Evictor) evictNext() bool {
	selector := ev.selector()
	victim, found := selector.Next()
	if found {
		ev.records.Order().Evict(&victim)
	}
	return found
}

func (ev *Evictor) evictFrom(partition int) bool {
	selector := ev.selector()
	victim, found := selector.NextKey(partition)
	if found {
		ev.records.Order().Evict(&victim)
	}
	return found
}

// evictOverdue evicts one record that a lowered limit has left. It advances first, before which no partition is over its quota.
func (ev *Evictor) evictOverdue(first *int) bool {
	p := ev.records.Partitions()
	*first = p.NextOverQuota(*first)
	for i := *first; i < p.Partitions(); i = p.NextOverQuota(i + 1) {
		removed := ev.evictFrom(i)
		if removed {
			return true
		}
	}
	if !ev.command.evicts || ev.Committed() <= ev.Limits().Max() {
		return false
	}
	return ev.evictNext()
}

// evictSteps is how many records one groupop.Evict removes at most.
const evictSteps = 4096

// EvictDownTo is for groupop.Evict and groupop.EvictOwn. It leaves the events of outboxes.
func (ev *Evictor) EvictDownTo(keep int64, spareLong bool, owner []byte) (done bool) {
	partition := eviction.AnyPartition
	if len(owner) > 0 {
		partition = ev.records.Partitions().Of(owner)
	}
	spared := 0
	for range evictSteps {
		if ev.Committed() <= keep {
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
		case spareLong && ev.records.Partitions().SizeOf(&victim) > op.MaxValueLimit, bytes.Equal(victim.Key, owner):
			keyspace{ev.Meter}.Use(victim)
			spared++
		default:
			ev.records.Order().Evict(&victim)
		}
	}
	return false
}

func (ev *Evictor) selector() eviction.Selector {
	return ev.records.Order().Selector(keyspace{ev.Meter}, ev.command.stampBefore)
}

// keyspace is the selector's eviction.Keyspace.
type keyspace struct{ *Meter }

func (k keyspace) Pinned(root lru.Ref) bool {
	if k.txns.NumLocked() == 0 || k.records.Behavior().UnpinsFlushed() && k.records.Flushed(root.Key, &root.Item) {
		return false
	}
	if root.Kind == uint8(op.TreeKind) {
		return k.txns.Locked(root.Key)
	}
	amendment := k.txns.AmendmentOf(k.records.Hash(), root.Key)
	return amendment != nil && amendment.Record.Deadline == 0 // the policy may spare it then
}

func (k keyspace) Use(r lru.Ref) { k.records.Order().Use(r.Slot, bytes.Clone(r.Key)) }

func (k keyspace) HasVolatileKeys() bool {
	return int64(k.records.Cache().Expiring()) > k.records.Census().ExpiringAttached()
}
