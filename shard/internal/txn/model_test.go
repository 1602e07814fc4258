package txn

import (
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/search"
	"github.com/ringraft/ringraft/internal/op"
)

// The model follows one key of a participant through a quiet transaction, which first removes another record of the key's slot. The
// coordinator may die at any time. Its node runs a second transaction on the key. Other clients write the key and its slot, and the first
// client reads at the leader and at a follower. Raft and leases are left out.

// finishModel has the rules of the protocol. Each field breaks one.
type finishModel struct {
	readsIgnoreLocks, sessionLacksPrepare, previewsUndecided, countsRemovals, nobodyResolves bool
}

// partStep is how far a replica of the participant is.
type partStep uint8

const (
	unprepared partStep = iota
	prepared
	finished
)

// author says who has written a value.
type author uint8

const (
	original author = iota
	firstTxn
	otherClient
)

type modelRecord struct {
	author  author
	version uint8
}

type finishState struct {
	leader, follower partStep
	outcome          op.Outcome
	replied, dead    bool
	session          partStep // what a replica must have reached for the client

	record      modelRecord
	slotVersion uint8
	evicted     bool // the record that the transaction removes
	otherWrites uint8

	preview modelRecord // what the second transaction has read
}

func (finishModel) Start() finishState {
	return finishState{record: modelRecord{original, 1}, slotVersion: 1}
}

func (s *finishState) store(by author) {
	s.slotVersion++
	s.record = modelRecord{by, s.slotVersion}
}

func (s *finishState) finish() {
	s.leader = finished
	if s.outcome != op.Committed {
		return
	}
	if !s.evicted {
		s.slotVersion++
	}
	s.store(firstTxn)
}

func (m finishModel) Steps(s finishState, take func(finishState, string)) {
	step := func(name string, possible bool, change func(*finishState)) {
		if possible {
			next := s
			change(&next)
			take(next, name)
		}
	}
	locked := s.leader == prepared
	open := locked && s.outcome == op.Undecided
	step("prepare", s.leader == unprepared && !s.dead, func(n *finishState) { n.leader = prepared })
	step("commit", open && !s.dead, func(n *finishState) { n.outcome = op.Committed })
	step("abort", open, func(n *finishState) { n.outcome = op.Aborted })
	step("reply", s.outcome == op.Committed && !s.dead, m.reply)
	step("finish", locked && !open && (!s.dead || !m.nobodyResolves), (*finishState).finish)
	step("the coordinator dies", true, func(n *finishState) { n.dead = true })
	step("the follower applies", s.follower < s.leader, func(n *finishState) { n.follower++ })
	step("evict", true, func(n *finishState) { n.evicted = true })
	step("preview", locked && !s.dead && (s.replied || m.previewsUndecided), m.preview)
	step("write in the slot", s.otherWrites < 3, func(n *finishState) {
		n.otherWrites++
		n.slotVersion++
	})
	step("write the key", s.otherWrites < 3 && !locked, func(n *finishState) {
		n.otherWrites++
		n.store(otherClient)
	})
}

func (m finishModel) reply(s *finishState) {
	s.replied = true
	if !m.sessionLacksPrepare {
		s.session = prepared
	}
}

func (m finishModel) preview(s *finishState) {
	s.preview = modelRecord{firstTxn, s.slotVersion + 1}
	if m.countsRemovals && !s.evicted {
		s.preview.version++
	}
}

func (m finishModel) Wrong(s finishState) string {
	for _, replica := range []partStep{s.leader, s.follower} {
		answers := replica >= s.session && (replica != prepared || m.readsIgnoreLocks)
		if s.replied && answers && replica != finished {
			return "a read shows the old state after the reply"
		}
	}
	compareHolds := s.leader != prepared && s.preview.version == s.record.version
	if compareHolds && s.preview != s.record {
		return "the second transaction commits, though the key has another value than it has read"
	}
	return ""
}

func (finishModel) Ended(s finishState) bool { return s.leader != prepared }

func TestTheReplyAfterDecideHolds(t *testing.T) {
	const limit = 1 << 20
	if res := search.Run(finishModel{}, limit); !res.All {
		t.Error(res)
	}
	for _, broken := range []finishModel{
		{readsIgnoreLocks: true}, {sessionLacksPrepare: true}, {previewsUndecided: true}, {countsRemovals: true}, {nobodyResolves: true},
	} {
		if res := search.Run(broken, limit); res.Wrong == "" {
			t.Errorf("%+v: the search finds nothing wrong", broken)
		}
	}
}
