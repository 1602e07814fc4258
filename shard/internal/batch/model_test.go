package batch

import (
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/search"
)

// The model follows one transaction with a due time to its entry. It has read records of which one expires at each tick, so its compares
// hold at no other time. Two plain writes arrive at any time. Timers and the flusher may be late. Failovers and maxLateness are left out:
// both only make the compares fail.

const (
	modelDue   = 3
	modelTicks = 5
)

// dueModel has the rules of the protocol. Each field breaks one.
type dueModel struct {
	queuesEarly, writesOvertake, limitsOnlyItsOwnEntry bool
}

type modelWrite struct {
	arrived   int8
	scheduled bool
}

type dueState struct {
	clock, groupTime int8
	queue            [3]modelWrite
	queued           int8
	plainWrites      int8
	sent, held       bool // the transaction
	applied          bool
	wrong            string
}

func (dueModel) Start() dueState         { return dueState{} }
func (dueModel) Wrong(s dueState) string { return s.wrong }
func (dueModel) Ended(s dueState) bool   { return s.sent == s.applied }

func (s *dueState) push(w modelWrite) {
	s.queue[s.queued] = w
	s.queued++
}

func (m dueModel) Steps(s dueState, take func(dueState, string)) {
	step := func(name string, possible bool, change func(*dueState)) {
		if possible {
			next := s
			change(&next)
			take(next, name)
		}
	}
	step("tick", s.clock < modelTicks, func(n *dueState) { n.clock++ })
	step("the timer fires", true, m.queueDue)
	step("an entry is proposed", s.queued > 0, m.propose)
	step("the transaction arrives", !s.sent && s.clock <= modelDue, func(n *dueState) {
		n.sent = true
		n.held = true
	})
	step("a write arrives", s.plainWrites < 2, func(n *dueState) {
		if !m.writesOvertake {
			m.queueDue(n)
		}
		n.plainWrites++
		n.push(modelWrite{arrived: n.clock})
	})
}

func (m dueModel) queueDue(s *dueState) {
	if s.held && (s.clock >= modelDue || m.queuesEarly) {
		s.held = false
		s.push(modelWrite{scheduled: true})
	}
}

func (m dueModel) propose(s *dueState) {
	m.queueDue(s)
	first := s.queue[0]
	s.queue = [3]modelWrite{s.queue[1], s.queue[2]}
	s.queued--
	entryTime := s.clock
	behind := s.queue[0].scheduled || s.queue[1].scheduled
	if first.scheduled || behind && !m.limitsOnlyItsOwnEntry {
		entryTime = modelDue
	}
	s.groupTime = max(s.groupTime, entryTime)
	s.applied = s.applied || first.scheduled
	switch {
	case s.groupTime > s.clock:
		s.wrong = "readers lose a record before its deadline"
	case s.groupTime < first.arrived:
		s.wrong = "a time to live begins before its write has arrived"
	case first.scheduled && s.groupTime != modelDue:
		s.wrong = "the transaction has arrived in time, and its compares fail"
	}
}

func TestDueTimesHold(t *testing.T) {
	const limit = 1 << 20
	if res := search.Run(dueModel{}, limit); !res.All {
		t.Error(res)
	}
	for _, broken := range []dueModel{{queuesEarly: true}, {writesOvertake: true}, {limitsOnlyItsOwnEntry: true}} {
		if res := search.Run(broken, limit); res.Wrong == "" {
			t.Errorf("%+v: the search finds nothing wrong", broken)
		}
	}
}
