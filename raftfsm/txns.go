package raftfsm

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

func (s *state) Locked(key []byte) bool { return s.txns.Locked(key) }

func (s *state) NumLocked() int { return s.txns.NumLocked() }

// refusalOf returns why an operation cannot run now. No session keeps that, because a later try may succeed.
func (s *state) refusalOf(o op.Op) *op.Error {
	if err := s.lockOn(o); err != nil {
		return err
	}
	return op.CheckDictionaries(s, o)
}

// lockOn returns the refusal of an operation that names a locked key. The parts of
// transactions judge locks themselves, since they know their own.
func (s *state) lockOn(o op.Op) *op.Error {
	if s.txns.NumLocked() == 0 && !s.HasPrefixLocks() || op.SpecOf(o.Code()).Class == op.ClassPart {
		return nil
	}
	if s.HasPrefixLocks() {
		if key := s.prefixLockOn(o, onlyReads(o)); key != nil {
			return op.Locked(key)
		}
	}
	for _, key := range s.slotHash.Keys(o) {
		if s.Locked(key) {
			return op.Locked(key)
		}
	}
	return nil
}

func (s *state) Part(a op.Attempt) (op.Part, bool) {
	r := s.txns.Part(a)
	if r == nil {
		return op.Part{}, false
	}
	return *r.Part, true
}

func (s *state) Decision(id []byte) (op.Decision, bool) {
	if r := s.txns.Decision(id); r != nil {
		return *r.Decision, true
	}
	outcome, ended := s.txns.Outcome(id)
	return op.Decision{Outcome: outcome}, ended
}

// Prepare keeps a new part, with room for what it will write, and locks its keys.
func (s *state) Prepare(p op.Part) *op.Error {
	if s.txns.NumParts() >= op.MaxParts && !s.txns.ForgetPart(s.time) {
		return op.Unavailable("the group has %d parts of transactions, its limit", op.MaxParts)
	}
	part := txns.NewPart(p) // first, because a removal may move the values of its effects
	for _, key := range p.Keys {
		if s.settings.Corrected && s.records.ref(s.slotHash.SlotOf(key), key).Kind == uint8(op.TreeKind) {
			s.records.live(key) // removes it if it has expired. Otherwise prolong would bring it back
		}
	}
	return s.admit(part)
}

// Finish does the effects of a part, for which there is room, or drops them. A limit
// that has been lowered since does not keep it from that.
func (s *state) Finish(a op.Attempt, commit, forget bool) []op.Item {
	r := s.txns.Part(a)
	s.txns.Remove(r)
	s.released = s.released || len(r.Locks) > 0
	var items []op.Item
	if commit {
		s.command.admitted = true
		s.Together(func() { items = s.carryOut(r.Part) })
		s.command.admitted = false
	}
	if !forget {
		s.txns.Put(txns.NewPart(op.Part{Attempt: r.Part.Attempt, Finished: true, Answer: op.Result{Items: items}}))
	}
	s.evictor.keepLimit()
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
			s.records.prolong(key)
		}
	}
	for _, e := range p.Effects {
		if e.Amends { // likewise
			s.records.prolongAny(e.Key)
		}
	}
	for i, e := range p.Effects {
		s.warmAhead(p.Keys, i) // most parts have one effect for each key
		it := op.Item{Key: e.Key}
		if e.Record.Tree {
			s.records.prolong(e.Key)
		}
		switch {
		case e.Removes:
			it.Version, _ = s.Remove(e.Key)
		case e.Amends:
			it.Version = s.Amend(e.Key, e.Record.Deadline, e.Record.Protected)
		case op.KindOf(e.Key) == op.NamesKind:
			s.records.applyEventNames(e.Key, e.Record.Value, true)
		default:
			it.Version, _, _ = s.Store(e.Key, e.Record) // admitted: it is not refused
		}
		if !quiet {
			items[i] = it
		}
	}
	return items
}

// Decide keeps a new decision, or a changed one, which is not refused.
func (s *state) Decide(d op.Decision) *op.Error {
	r := txns.NewDecision(d)
	if s.txns.Decision(d.Attempt.ID) != nil {
		s.txns.Put(r)
		s.evictor.keepLimit()
		return nil
	}
	if s.txns.NumDecisions() >= op.MaxDecisions && !s.txns.ForgetDecision(s.time) {
		return op.Unavailable("the group has %d decisions of transactions, its limit", op.MaxDecisions)
	}
	if !s.txns.MakeRoomForOutcome(s.time) {
		return op.Unavailable("the group has %d ended transactions, its limit", txns.MaxEnded)
	}
	return s.admit(r)
}

// EndTxn replaces the decision of a transaction by its outcome. If there is no decision, the coordinator has aborted it by itself. Then the
// outcome is kept if there is room.
func (s *state) EndTxn(t op.EndedTxn) {
	r := s.txns.Decision(t.ID)
	decided := r != nil
	_, ended := s.txns.Outcome(t.ID)
	switch {
	case ended:
		return
	case decided && r.Decision.Outcome == t.Outcome:
		s.txns.Remove(r)
	case decided, t.Outcome == op.Committed:
		return
	default:
		hasPlace := s.txns.MakeRoomForOutcome(s.time)
		if !hasPlace {
			return
		}
		if err := s.evictor.admitToTables(txns.EndedCost); err != nil {
			return
		}
	}
	s.txns.End(t, s.time)
	s.evictor.keepLimit()
}

func (s *state) admit(r *txns.Record) *op.Error {
	if err := s.evictor.admitToTables(r.Bytes); err != nil {
		return err
	}
	s.txns.Put(r)
	s.evictor.keepLimit()
	return nil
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
	for _, r := range f.state.txns.Unfinished() {
		if r.Due > now && gone == nil || len(left) == limit {
			break
		}
		if r.Due > now && !gone(r.Attempt) {
			continue
		}
		if r.Part != nil {
			left = append(left, Unresolved{Attempt: r.Attempt, Part: true, Slot: f.state.slotHash.SlotOf(r.Part.Keys[0])})
		} else {
			owned := &f.state.records.owned
			moved := owned.Open == 0 && owned.Gone.has(r.Attempt.Home)
			left = append(left, Unresolved{Attempt: r.Attempt, Participants: r.Decision.Participants, Moved: moved})
		}
	}
	return left
}

// Committed returns what finishes the transactions that this group has committed, and whose other groups may not have finished.
func (f *FSM) Committed() (parts []op.Finish) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	for _, r := range f.state.txns.Unfinished() {
		if r.Decision == nil {
			continue
		}
		for _, slot := range r.Decision.Participants {
			parts = append(parts, op.Finish{Attempt: r.Attempt, OnSlot: slot, Commit: true})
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
