package state

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// txnOps implements op.Transactions. See docs/decisions/0011-cross-group-transactions.md.
type txnOps struct {
	core
	state    *State
	released bool // a transaction no longer locks keys, see TakeReleased
}

// TakeReleased reports whether keys were unlocked since the last call.
func (x *txnOps) TakeReleased() bool {
	released := x.released
	x.released = false
	return released
}

func (x *txnOps) Locked(key []byte) bool { return x.txns.Locked(key) }

func (x *txnOps) NumLocked() int { return x.txns.NumLocked() }

func (x *txnOps) Part(a op.Attempt) (op.Part, bool) {
	r := x.txns.Part(a)
	if r == nil {
		return op.Part{}, false
	}
	return *r.Part, true
}

func (x *txnOps) Decision(id []byte) (op.Decision, bool) { return x.txns.Known(id) }

// Prepare keeps a new part, with room for what it will write, and locks its keys.
func (x *txnOps) Prepare(p op.Part) *op.Error {
	if x.txns.NumParts() >= op.MaxParts && !x.txns.ForgetPart(x.records.Now()) {
		return op.Unavailable("the group has %d parts of transactions, its limit", op.MaxParts)
	}
	part := txns.NewPart(p) // first, because a removal may move the values of its effects
	for _, key := range p.Keys {
		if x.records.Settings().Corrected && x.records.Find(key).Kind == uint8(op.TreeKind) {
			x.records.Live(key) // removes it if it has expired. Otherwise Prolong would bring it back
		}
	}
	return x.admit(part)
}

// Finish does the effects of a part, for which there is room, or drops them. A limit
// that has been lowered since does not keep it from that.
func (x *txnOps) Finish(a op.Attempt, commit, forget bool) []op.Item {
	r := x.txns.Part(a)
	x.txns.Remove(r)
	x.released = x.released || len(r.Locks) > 0
	var items []op.Item
	if commit {
		x.evictor.Admitted(func() { items = x.carryOut(r.Part) })
	}
	if !forget {
		x.txns.Put(txns.NewPart(op.Part{Attempt: r.Part.Attempt, Finished: true, Answer: op.Result{Items: items}}))
	}
	x.evictor.KeepLimit()
	return items
}

// carryOut returns the versions of what a part has written, unless it has no results that could show them.
func (x *txnOps) carryOut(p *op.Part) (items []op.Item) {
	quiet := len(p.Answer.Results) == 0 && len(p.Effects) > 0
	if !quiet {
		items = make([]op.Item, len(p.Effects))
	}
	expiry := x.records.Expiry()
	for _, key := range p.Keys {
		if records.TraitsOf(key).Has(records.Tombstone) { // it is no longer locked, so an earlier effect could remove its pages
			expiry.Prolong(key)
		}
	}
	for _, e := range p.Effects {
		if e.Amends { // likewise
			expiry.ProlongAny(e.Key)
		}
	}
	for i, e := range p.Effects {
		x.state.entry.warmer.ahead(x.records, p.Keys, i) // most parts have one effect for each key
		version := x.applyEffect(&e)
		if !quiet {
			items[i] = op.Item{Key: e.Key, Version: version}
		}
	}
	return items
}

func (x *txnOps) applyEffect(e *op.Effect) (version uint64) {
	if e.Record.Tree {
		x.records.Expiry().Prolong(e.Key)
	}
	switch {
	case e.Removes:
		version, _ = x.state.Remove(e.Key)
		return version
	case e.Amends:
		return x.state.Amend(e.Key, e.Record.Deadline, e.Record.Protected)
	}
	consumed := x.records.Consume(e.Key, &e.Record, true)
	if !consumed {
		version, _, _ = x.state.Store(e.Key, e.Record) // admitted: it is not refused
	}
	return version
}

// Decide keeps a new decision, or a changed one, which is not refused.
func (x *txnOps) Decide(d op.Decision) *op.Error {
	r := txns.NewDecision(d)
	if x.txns.Decision(d.Attempt.ID) != nil {
		x.txns.Put(r)
		x.evictor.KeepLimit()
		return nil
	}
	if x.txns.NumDecisions() >= op.MaxDecisions && !x.txns.ForgetDecision(x.records.Now()) {
		return op.Unavailable("the group has %d decisions of transactions, its limit", op.MaxDecisions)
	}
	if !x.txns.MakeRoomForOutcome(x.records.Now()) {
		return op.Unavailable("the group has %d ended transactions, its limit", txns.MaxEnded)
	}
	return x.admit(r)
}

// EndTxn replaces the decision of a transaction by its outcome. If there is no decision, the coordinator has aborted it by itself. Then the
// outcome is kept if there is room.
func (x *txnOps) EndTxn(t op.EndedTxn) {
	r := x.txns.Decision(t.ID)
	decided := r != nil
	_, ended := x.txns.Outcome(t.ID)
	switch {
	case ended:
		return
	case decided && r.Decision.Outcome == t.Outcome:
		x.txns.Remove(r)
	case decided, t.Outcome == op.Committed:
		return
	default:
		hasPlace := x.txns.MakeRoomForOutcome(x.records.Now())
		if !hasPlace {
			return
		}
		if err := x.admission.AdmitToTables(txns.EndedCost); err != nil {
			return
		}
	}
	x.txns.End(t, x.records.Now())
	x.evictor.KeepLimit()
}

func (x *txnOps) admit(r *txns.Record) *op.Error {
	if err := x.admission.AdmitToTables(r.Bytes); err != nil {
		return err
	}
	x.txns.Put(r)
	x.evictor.KeepLimit()
	return nil
}
