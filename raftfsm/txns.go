package raftfsm

import "github.com/ringraft/ringraft/op"

func (s *state) Locked(key []byte) bool { return s.txns.locked(key) }

func (s *state) NumLocked() int { return len(s.txns.locks) }

// lockOn returns the refusal of an operation that names a locked key. The parts of
// transactions judge locks themselves, since they know their own.
func (s *state) lockOn(o op.Op) *op.Error {
	if len(s.txns.locks) == 0 || op.SpecOf(o.Code()).Class == op.ClassPart {
		return nil
	}
	for _, key := range s.slotHash.Keys(o) {
		if s.Locked(key) {
			return op.Locked(key)
		}
	}
	return nil
}

func (s *state) Part(a op.Attempt) (op.Part, bool) {
	r, ok := s.txns.byKey[partKey(a)]
	if !ok {
		return op.Part{}, false
	}
	return *r.part, true
}

func (s *state) Decision(id []byte) (op.Decision, bool) {
	if r, ok := s.txns.byKey[decisionKey(id)]; ok {
		return *r.decision, true
	}
	outcome, ended := s.txns.ended.outcome(id)
	return op.Decision{Outcome: outcome}, ended
}

// Prepare keeps a new part, with room for what it will write, and locks its keys.
func (s *state) Prepare(p op.Part) *op.Error {
	if s.txns.numParts >= op.MaxParts && !s.txns.forget(s.txns.parts.due(s.time)) {
		return op.Unavailable("the group has %d parts of transactions, its limit", op.MaxParts)
	}
	for _, key := range p.Keys {
		if s.settings.Corrected && s.ref(s.slotHash.SlotOf(key), key).Kind == uint8(op.TreeKind) {
			s.live(key) // removes it if it has expired. Otherwise prolong would bring it back
		}
	}
	return s.admit(newTxnRecord(partKind, p))
}

// Finish does the effects of a part, for which there is room, or drops them. A limit
// that has been lowered since does not keep it from that.
func (s *state) Finish(a op.Attempt, commit, forget bool) []op.Item {
	r := s.txns.byKey[partKey(a)]
	s.txns.remove(r)
	s.released = s.released || len(r.locks) > 0
	var items []op.Item
	if commit {
		s.promised = true
		s.Together(func() { items = s.carryOut(r.part) })
		s.promised = false
	}
	if !forget {
		s.txns.put(newTxnRecord(partKind, op.Part{Attempt: r.part.Attempt, Finished: true, Answer: op.Result{Items: items}}))
	}
	s.keepLimit()
	return items
}

// carryOut returns the versions of what a part has written, unless it has no results that could show them.
func (s *state) carryOut(p *op.Part) (items []op.Item) {
	quiet := len(p.Answer.Results) == 0 && len(p.Effects) > 0
	if !quiet {
		items = make([]op.Item, len(p.Effects))
	}
	for _, key := range p.Keys {
		if op.KindOf(key) == op.GhostKind { // it is no longer locked, so an earlier effect could remove its pages
			s.prolong(key)
		}
	}
	for i, e := range p.Effects {
		it := op.Item{Key: e.Key}
		if e.Record.Tree {
			s.prolong(e.Key)
		}
		switch {
		case e.Removes:
			it.Version, _ = s.Remove(e.Key)
		case op.KindOf(e.Key) == op.NamesKind:
			s.applyEventNames(e.Key, e.Record.Value, true)
		default:
			it.Version, _, _ = s.Store(e.Key, e.Record) // promised: it is not refused
		}
		if !quiet {
			items[i] = it
		}
	}
	return items
}

// Decide keeps a new decision, or a changed one, which is not refused.
func (s *state) Decide(d op.Decision) *op.Error {
	r := newTxnRecord(decisionKind, d)
	if _, changes := s.txns.byKey[r.key]; changes {
		s.txns.put(r)
		s.keepLimit()
		return nil
	}
	if s.txns.numDecisions >= op.MaxDecisions && !s.forgetDecision() {
		return op.Unavailable("the group has %d decisions of transactions, its limit", op.MaxDecisions)
	}
	if s.endedFull() {
		return op.Unavailable("the group has %d ended transactions, its limit", maxEnded)
	}
	return s.admit(r)
}

func (s *state) admit(r *txnRecord) *op.Error {
	if err := s.roomToWork(r.bytes); err != nil {
		return err
	}
	s.txns.put(r)
	s.keepLimit()
	return nil
}

// forgetNext forgets the record that ends first, if its end has come.
func (s *state) forgetNext() bool {
	return s.txns.forget(s.txns.due(s.time)) || s.txns.forgetEnded(s.time-op.DecisionTTL+1)
}

// forgetDecision forgets the decision that ends first, if its attempt is too late for
// its coordinator or caller to be still waiting for it.
func (s *state) forgetDecision() bool {
	if len(s.txns.decisions) == 0 || s.txns.decisions[0].attempt.Deadline+op.TxnLateness >= s.time {
		return false
	}
	return s.txns.forget(s.txns.decisions[0])
}

// Unresolved is work that a transaction's coordinator has left undone.
type Unresolved struct {
	Attempt      op.Attempt
	Slot         uint16   // one of the part's slots, if it is a part
	Part         bool     // the home group is to be asked, else Participants are to be told
	Participants []uint16 // of a decision to commit
	Moved        bool     // the decision is left over from before the group was divided: another group carries it out
}

// Unresolved returns up to limit attempts whose deadline is past by clock, in ms since
// the Unix epoch, and that are not finished here.
func (f *FSM) Unresolved(clock int64, limit int) []Unresolved { return f.Abandoned(clock, limit, nil) }

// Abandoned is Unresolved, and adds attempts before their deadline whose coordinator is gone. gone may be nil.
func (f *FSM) Abandoned(clock int64, limit int, gone func(op.Attempt) bool) (left []Unresolved) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	now := max(f.state.time, clock)
	for _, r := range f.state.txns.open {
		if r.due > now && gone == nil || len(left) == limit {
			break
		}
		if r.due > now && !gone(r.attempt) {
			continue
		}
		if r.part != nil {
			left = append(left, Unresolved{Attempt: r.attempt, Part: true, Slot: f.state.slotHash.SlotOf(r.part.Keys[0])})
		} else {
			owned := &f.state.owned
			moved := owned.Open == 0 && owned.Gone.has(r.attempt.Home)
			left = append(left, Unresolved{Attempt: r.attempt, Participants: r.decision.Participants, Moved: moved})
		}
	}
	return left
}

// Committed returns what finishes the transactions that this group has committed, and whose other groups may not have finished.
func (f *FSM) Committed() (parts []op.Finish) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	for _, r := range f.state.txns.open {
		if r.decision == nil {
			continue
		}
		for _, slot := range r.decision.Participants {
			parts = append(parts, op.Finish{Attempt: r.attempt, OnSlot: slot, Commit: true})
		}
	}
	return parts
}

// Prepared reports whether the group has a part in an attempt that it has not finished.
func (f *FSM) Prepared(a op.Attempt) bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	p, known := f.state.Part(a)
	return known && !p.Finished
}
