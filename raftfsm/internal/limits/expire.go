package limits

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
)

// expirer removes what has ended: expired and flushed records, sessions, and decided transactions.
type expirer struct {
	*Meter
	pages op.State // see New
}

// Reclaim removes what is past its deadline until grow more bytes fit or none is left.
func (e *expirer) Reclaim(grow int64) {
	for removed := true; removed && e.mustFree(grow); {
		removed = e.removeEnded()
	}
}

func (e *expirer) removeEnded() bool {
	return e.expireNext() || e.records.Flushes().RemoveNext() > 0 || e.ExpireSession() || e.txns.ForgetDue(e.records.Now())
}

// removeEndedUntil removes what is past its deadline until a condition holds. It reports whether it does.
func (e *expirer) removeEndedUntil(holds func() bool) bool {
	for !holds() {
		if !e.removeEnded() {
			return false
		}
	}
	return true
}

// expireNext removes the record that ends first, if it is past its deadline.
func (e *expirer) expireNext() bool {
	next, ok := e.records.Cache().NextDeadline()
	if !ok || !records.Past(next.Deadline, e.records.Now()) {
		return false
	}
	expiry := e.records.Expiry()
	switch {
	case expiry.NeededByFinish(&next) && e.txns.Locked(next.Key):
		expiry.Prolong(next.Key)
	case e.txns.AmendmentOf(e.records.Hash(), next.Key) != nil && !e.records.Flushed(next.Key, &next.Item):
		expiry.ExtendLife(&next)
	case records.TraitsOfItem(&next.Item).Has(records.Tombstone):
		e.removePages(next)
	default:
		expiry.Expire(&next)
	}
	return true
}

// tombstonePages is how many pages go at a time.
const tombstonePages = 16

// removePages removes some pages of a tombstone, and the tombstone with the last of them.
func (e *expirer) removePages(tombstone lru.Ref) {
	key := bytes.Clone(tombstone.Key)
	// Inner pages shrink. Their admission would come back to this tombstone, without end.
	e.command.freeing = e.records.Behavior().FreesPagesUnchecked()
	left := op.RemovePages(e.pages, tombstone.Slot, bytes.Clone(tombstone.Value), tombstonePages)
	e.command.freeing = false
	e.records.Expiry().SetTombstone(tombstone.Slot, key, left)
}

// sweepFlushed takes up to limit steps, and returns how many. Expired records do not wait for the end of the flush.
func (e *expirer) sweepFlushed(limit int) (steps int) {
	for steps < limit && e.records.Flushes().Pending() {
		if e.expireNext() {
			steps++
		} else {
			steps += e.records.Flushes().RemoveNext()
		}
	}
	return min(steps, limit)
}

// ExpireSession removes the session with the earliest deadline, if that has passed.
func (e *expirer) ExpireSession() bool {
	x := e.sessions.Due(e.records.Now())
	if x == nil {
		return false
	}
	e.sessions.End(x)
	return true
}

// removeForeign removes up to limit records of slots that are gone.
func (e *expirer) removeForeign(limit int) (removed int) {
	if !e.records.Owned().HasForeign() {
		return 0
	}
	before := e.Usage().Total()
	removed = e.records.Expiry().RemoveForeign(limit)
	e.records.Expiry().LowerLimit(before - e.Usage().Total())
	return removed
}
