package raftfsm

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/eviction"
)

// This file decides whether a write fits, before it changes anything. It removes what has ended, and evicts nothing.

func (e *env) behavior() eviction.Behavior { return eviction.BehaviorOf(&e.settings) }

func (rs *records) limits() eviction.Limits {
	return eviction.Limits{Behavior: rs.behavior(), Classifying: rs.classifying(), Metadata: rs.attached.ofGroup}
}

// evictable returns how many bytes eviction can free. Under rules, events keep their share.
func (rs *records) evictable() int64 {
	if rs.behavior().KeepsEvents() {
		return rs.partitions.Evictable()
	}
	events := rs.cache.EventBytes()
	if rs.partitions.Ruled() {
		events = max(0, events-rs.limits().Events())
	}
	return rs.partitions.Evictable() + events
}

func (ev *evictor) usage() eviction.Usage {
	return eviction.Usage{
		Records:  ev.records.cache.Bytes() - ev.records.attached.evicted,
		Staged:   ev.records.attached.pieces,
		Tables:   ev.sessions.Bytes() + ev.txns.Bytes(),
		Prepared: ev.txns.PreparedBytes(),
	}
}

func (ev *evictor) committedBytes() int64 { return ev.behavior().Committed(ev.usage()) }

// unevictable includes the bytes reserved for the answer to the current command.
func (ev *evictor) unevictable() int64 {
	return ev.behavior().Unevictable(ev.usage(), ev.records.evictable()) + ev.command.reserved
}

func (ev *evictor) fits(grow int64) bool {
	if ev.command.admitted {
		return true
	}
	limit := ev.records.limits().Max()
	if ev.command.sparesSessions {
		limit = ev.records.limits().Idle(ev.usage()) + ev.command.reserved
	}
	return ev.unevictable()+grow <= eviction.Overcommit(limit, ev.command.overcommit)
}

// admit removes what is past its deadline, and then old decisions, until grow more bytes fit beside the unevictable ones. So a refusal
// changes nothing that anybody but a GetTxn can see.
func (ev *evictor) admit(grow int64, rationed op.Ration) *op.Error {
	if err := ev.admitToShares(rationed); err != nil {
		return err
	}
	if grow <= 0 && ev.records.partitions.Ruled() {
		return nil
	}
	return ev.admitToGroup(grow, 0)
}

// admitToGroup is admit without the shares. The bytes may exceed the limit by margin.
func (ev *evictor) admitToGroup(grow, margin int64) *op.Error {
	for !ev.fits(grow - margin) {
		progressed := ev.removeEnded() || ev.records.partitions.ClassifySome(ev.records.cache) || ev.txns.ForgetDecision(ev.time) || ev.txns.ForgetOutcome(ev.time)
		if !progressed {
			return ev.records.limits().GroupFull(&ev.records.partitions, grow, ev.unevictable())
		}
	}
	return nil
}

func (ev *evictor) admitToShares(grow op.Ration) *op.Error {
	if ev.command.admitted || grow == (op.Ration{}) {
		return nil
	}
	has, limits := &ev.records.attached.rationed, ev.records.limits()
	fits := ev.removeEndedUntil(func() bool { return grow.Nodes <= 0 || has.Nodes+grow.Nodes <= limits.Answers() })
	if !fits {
		return limits.AnswersFull(has.Nodes)
	}
	fits = ev.removeEndedUntil(func() bool { return grow.Locks <= 0 || ev.records.locks().Admits(grow) })
	if !fits {
		return ev.records.locks().Full(grow)
	}
	return nil
}

// admitRecord removes what is past its deadline until r fits in place of old, and
// fails if evicting all that can be evicted would not let it fit.
func (ev *evictor) admitRecord(old *lru.Ref, r op.Record) *op.Error {
	if ev.exempt(op.KindOf(old.Key)) {
		return nil
	}
	cost := lru.Cost(len(old.Key), len(r.Value))
	if !ev.behavior().CountsPendingWrites() && op.KindOf(old.Key) == op.PieceKind {
		return ev.admitStaged(cost)
	}
	var freed, freedFixed int64
	if old.Stamp != 0 {
		freed = lru.Cost(len(old.Key), len(old.Value))
	}
	if _, evictable := ev.records.partitions.Classify(old.Key, old.Kind, old.Protected, old.Deadline != 0); !evictable {
		freedFixed = freed
	}
	ev.reclaim(cost - freed)
	if cost <= freedFixed && op.KindOf(old.Key) == op.LockKind {
		return nil // a lock stays and passes on, also in a group that is over its limit
	}
	if r.Lock && ev.records.acceptsAnyLock(old.Key) {
		return ev.admit(cost-freedFixed, op.Ration{})
	}
	return ev.admit(cost-freedFixed, op.RationOf(&r, cost-freedFixed))
}

// admitToTables is admit for sessions and transactions. Under rules they have a margin, so that a full group can still delete.
func (ev *evictor) admitToTables(grow int64) *op.Error {
	limits := ev.records.limits()
	if limits.ReservesForTables() && ev.usage().Tables+grow <= limits.TableReserve() {
		return nil
	}
	if ev.records.partitions.Ruled() {
		return ev.admitToGroup(grow, limits.Margin())
	}
	return ev.admitToGroup(grow, 0)
}

// admitStaged is admit for the pieces of large transactions, and for drafts.
func (ev *evictor) admitStaged(cost int64) *op.Error {
	limit := ev.records.limits().Staged(ev.usage())
	fits := ev.removeEndedUntil(func() bool { return ev.usage().Staged+cost <= limit })
	if !fits {
		return ev.records.limits().StagingFull(ev.usage().Staged + cost)
	}
	return nil
}

// exempt reports whether records of a kind are stored now however full the group is, without an eviction.
func (ev *evictor) exempt(kind op.RecordKind) bool {
	return ev.command.freeing || kind == op.TermKind && ev.behavior().ExemptsMetadata()
}

func (s *state) SetOverdraft(overcommit op.Overdraft) (before op.Overdraft) {
	before = s.command.overcommit
	s.command.overcommit = overcommit
	return before
}

// SpareSessions lasts until the next command.
func (s *state) SpareSessions() { s.command.sparesSessions = s.behavior().UndoIgnoresTables() }
