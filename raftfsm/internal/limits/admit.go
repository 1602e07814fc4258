package limits

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
)

// Admission decides whether a write fits, before it changes anything. It removes what has ended, and evicts nothing.
type Admission struct{ expirer }

// AdmitRecord prepares r to take the place of old, or refuses it. It reads old again if it has removed records.
func (a *Admission) AdmitRecord(old *lru.Ref, r *op.Record) *op.Error {
	cache := a.records.Cache()
	length := cache.Len()
	stamp := cache.Stamp()
	records.RenewLock(old, r)
	r.Judge(a.records.Now())
	a.demoteExcessLock(old, r)
	if err := a.makeRoom(old, r); err != nil {
		return err
	}
	if cache.Len() < length || cache.Stamp() != stamp { // a tombstone takes the place of a removed collection
		old.Item, _ = cache.Seek(old.Slot, old.Key) // a removal may have moved the value
	}
	return nil
}

// makeRoom removes what is past its deadline until r fits in place of old. It fails if evicting all that can be evicted would not let it fit.
func (a *Admission) makeRoom(old *lru.Ref, r *op.Record) *op.Error {
	traits := records.TraitsOf(old.Key)
	if a.exempt(traits) {
		return nil
	}
	cost := lru.Cost(len(old.Key), len(r.Value))
	if traits.Has(records.Staged) && !a.records.Behavior().CountsPendingWrites() {
		return a.RoomForPieces(cost)
	}
	var freed, freedFixed int64
	if old.Stamp != 0 {
		freed = lru.Cost(len(old.Key), len(old.Value))
	}
	if _, evictable := a.records.Partitions().Classify(old.Key, old.Kind, old.Protected, old.Deadline != 0); !evictable {
		freedFixed = freed
	}
	a.Reclaim(cost - freed)
	switch {
	case cost <= freedFixed && traits.Has(records.PassesOn):
		return nil
	case r.Lock && a.AcceptsAnyLock(old.Key):
		return a.Room(cost-freedFixed, op.Ration{})
	}
	return a.Room(cost-freedFixed, op.RationOf(r, cost-freedFixed))
}

// TakesAtOnce reports whether an admitted write can grow without any removal.
func (a *Admission) TakesAtOnce(grow int64) bool {
	return a.command.admitted && a.Usage().Total()+grow <= a.Limits().Max()
}

// Room removes what is past its deadline, and then old decisions, until grow more bytes fit beside the unevictable ones. So a refusal
// changes nothing that anybody but a GetTxn can see.
func (a *Admission) Room(grow int64, rationed op.Ration) *op.Error {
	if err := a.admitToShares(rationed); err != nil {
		return err
	}
	if grow <= 0 && a.records.Partitions().Ruled() {
		return nil
	}
	return a.admitToGroup(grow, 0)
}

// admitToGroup is Room without the shares. The bytes may exceed the limit by margin.
func (a *Admission) admitToGroup(grow, margin int64) *op.Error {
	for !a.Fits(grow - margin) {
		progressed := a.removeEnded() || a.records.Order().ClassifySome() || a.txns.ForgetDecision(a.records.Now()) || a.txns.ForgetOutcome(a.records.Now())
		if !progressed {
			return a.Limits().GroupFull(a.records.Partitions(), grow, a.Unevictable())
		}
	}
	return nil
}

func (a *Admission) admitToShares(grow op.Ration) *op.Error {
	if a.command.admitted || grow == (op.Ration{}) {
		return nil
	}
	census := a.records.Census()
	limits := a.Limits()
	fits := a.removeEndedUntil(func() bool { return grow.Nodes <= 0 || census.Rationed().Nodes+grow.Nodes <= limits.Answers() })
	if !fits {
		return limits.AnswersFull(census.Rationed().Nodes)
	}
	fits = a.removeEndedUntil(func() bool { return grow.Locks <= 0 || a.locks().Admits(grow) })
	if !fits {
		return a.locks().Full(grow)
	}
	return nil
}

// HasSpareRation is for records that may be left out. They must not take the room of those that a request needs.
func (a *Admission) HasSpareRation(cost int64) bool {
	return a.removeEndedUntil(func() bool { return a.records.Census().Rationed().Nodes+cost <= a.Limits().Answers()/2 })
}

// AdmitToTables is Room for sessions and transactions. Under rules they have a margin, so that a full group can still delete.
func (a *Admission) AdmitToTables(grow int64) *op.Error {
	limits := a.Limits()
	if limits.ReservesForTables() && a.Usage().Tables+grow <= limits.TableReserve() {
		return nil
	}
	if a.records.Partitions().Ruled() {
		return a.admitToGroup(grow, limits.Margin())
	}
	return a.admitToGroup(grow, 0)
}

// RoomForPieces is Room for the pieces of large transactions, and for drafts.
func (a *Admission) RoomForPieces(cost int64) *op.Error {
	limit := a.Limits().Staged(a.Usage())
	fits := a.removeEndedUntil(func() bool { return a.Usage().Staged+cost <= limit })
	if !fits {
		return a.Limits().StagingFull(a.Usage().Staged + cost)
	}
	return nil
}

// If sessions have more than 1/crowdedShare of max-bytes, and there is no room for another one, the largest end early, until all
// together have 1/relaxedShare.
const (
	crowdedShare = 4
	relaxedShare = 8
)

// AdmitSession admits grow more bytes of a session that has held bytes already. If sessions use
// too much of the group, the largest ones end early. For a session without an owner no other
// session ends: such sessions come from old logs, which must have the same result as before.
func (a *Admission) AdmitSession(owner uint64, held, grow int64) *op.Error {
	if a.records.Behavior().ReservesForTables() && owner == op.OwnerNode { // a node bounds its writes in flight, and acknowledges their answers
		return nil
	}
	err := a.AdmitToTables(grow)
	if err != nil && owner != 0 && a.sessions.Bytes() > a.records.Settings().MaxBytes/crowdedShare {
		a.sessions.EndLargest(held, a.records.Settings().MaxBytes/relaxedShare)
		err = a.AdmitToTables(grow)
	}
	return err
}

// ReserveAnswer lets the following changes leave so many bytes free.
func (a *Admission) ReserveAnswer(bytes int64) { a.command.reserved = bytes }

// SetOverdraft applies to the following changes.
func (a *Admission) SetOverdraft(overcommit op.Overdraft) (before op.Overdraft) {
	before = a.command.overcommit
	a.command.overcommit = overcommit
	return before
}

// SpareSessions lasts until the next command.
func (a *Admission) SpareSessions() {
	a.command.sparesSessions = a.records.Behavior().UndoIgnoresTables()
}
