package raftfsm

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// This file removes what has ended: expired and flushed records, sessions, and decided transactions.

// Sweep removes records that have moved to another group, then flushed records and those past their deadline, then
// sessions that have ended, then what is kept of transactions past its end; the earliest first. Then
// it classifies records under changed rules, and evicts what a lowered limit has left.
func (ev *evictor) Sweep(limit int) int {
	n := ev.removeForeign(limit)
	n += ev.sweepFlushed(limit - n)
	ev.command.evicts = !ev.behavior().ReservesForTables() || ev.committedBytes() > ev.records.limits().Idle(ev.usage())
	partition := 0
	for n < limit && (ev.removeEnded() || ev.records.partitions.ClassifySome(ev.records.cache) || ev.evictOverdue(&partition)) {
		n++
	}
	return n
}

// reclaim removes what is past its deadline until grow more bytes fit or none is left.
func (ev *evictor) reclaim(grow int64) {
	for removed := true; removed && ev.mustFree(grow); {
		removed = ev.removeEnded()
	}
}

func (ev *evictor) removeEnded() bool {
	return ev.expireNext() || ev.flushes.removeFlushed() > 0 || ev.expireSession() || ev.txns.ForgetDue(ev.time)
}

// removeEndedUntil removes what is past its deadline until a condition holds. It reports whether it does.
func (ev *evictor) removeEndedUntil(holds func() bool) bool {
	for !holds() {
		if !ev.removeEnded() {
			return false
		}
	}
	return true
}

// expireNext removes the record that ends first, if it is past its deadline.
func (ev *evictor) expireNext() bool {
	next, ok := ev.records.cache.NextDeadline()
	if !ok || !past(next.Deadline, ev.time) {
		return false
	}
	switch {
	case neededByFinish(&next) && ev.txns.Locked(next.Key):
		ev.records.prolong(next.Key)
	case ev.txns.AmendmentOf(ev.slotHash, next.Key) != nil && !ev.records.flushed.has(next.Key, &next.Item):
		ev.records.extendLife(&next)
	case next.Kind == uint8(op.GhostKind):
		ev.removePages(next)
	default:
		ev.records.change(expired, &next, lru.Item{})
	}
	return true
}

// neededByFinish reports whether the effects of a prepared part may refer to a record: to its pages, or to the keys that it lists.
func neededByFinish(r *lru.Ref) bool {
	return r.Kind == uint8(op.TreeKind) || isDraft(&r.Item) || isOfPrefixLock(r)
}

// prolong lets such a record that would end now live a moment longer. A transaction over several groups has locked it.
func (rs *records) prolong(key []byte) {
	if r := rs.ref(rs.slotHash.SlotOf(key), key); neededByFinish(&r) && past(r.Deadline, rs.time) {
		rs.extendLife(&r)
	}
}

// prolongAny is prolong for a record of any kind, unless it is flushed.
func (rs *records) prolongAny(key []byte) {
	r := rs.ref(rs.slotHash.SlotOf(key), key)
	if past(r.Deadline, rs.time) && !rs.flushed.has(key, &r.Item) {
		rs.extendLife(&r)
	}
}

func (rs *records) extendLife(r *lru.Ref) {
	rs.change(amended, r, lru.Item{Deadline: rs.time + lockedLonger, Kind: r.Kind, Protected: r.Protected, Sticky: r.Sticky, Compressed: r.Compressed})
}

// lockedLonger is how much longer such a record lives, in ms.
const lockedLonger = 1000

// sweepFlushed takes up to limit steps, and returns how many. Expired records do not wait for the end of the flush.
func (ev *evictor) sweepFlushed(limit int) (steps int) {
	for steps < limit && ev.records.flushed != nil {
		if ev.expireNext() {
			steps++
		} else {
			steps += ev.flushes.removeFlushed()
		}
	}
	return min(steps, limit)
}

// expireSession removes the session with the earliest deadline, if that has passed.
func (ev *evictor) expireSession() bool {
	x := ev.sessions.Due(ev.time)
	if x == nil {
		return false
	}
	ev.sessions.End(x)
	return true
}
