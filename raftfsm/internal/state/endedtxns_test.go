package state_test

import (
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// These are the values of package txns.
const (
	keptEnded = 1 << 15
	askedFor  = op.TxnPatience + op.TxnLateness
)

func endedOf(n int, outcome op.Outcome) op.EndedTxn {
	return op.EndedTxn{ID: binary.BigEndian.AppendUint64(make([]byte, 8), uint64(n)), Home: 7, Outcome: outcome}
}

// endMany commits n transactions that have parts in other groups, and ends them.
func endMany(t *testing.T, f *raftfsm.FSM, now int64, first, n int) {
	t.Helper()
	for n > 0 {
		var ops []op.Write
		var ended op.EndTxns
		for range min(n, op.MaxEndedTxns) {
			e := endedOf(first, op.Committed)
			ops = append(ops, txnop.Decide{Attempt: op.Attempt{ID: e.ID, Home: e.Home, Deadline: now + op.TxnPatience}, Commit: true, Participants: []uint16{9}})
			ended.Txns = append(ended.Txns, e)
			first++
		}
		for _, res := range Do(t, f, now, append(ops, ended)...) {
			if res.Err != nil {
				t.Fatal(res.Err)
			}
		}
		n -= len(ended.Txns)
	}
}

func outcome(f *raftfsm.FSM, n int) op.Outcome {
	return op.Outcome(Read(f, txnop.GetTxn{ID: endedOf(n, 0).ID, Home: 7}, 0, nil).Number)
}

// TestEndedTransactionsAreRememberedAsLongAsClientsAsk: more of them than a group keeps decisions. Snapshots have them.
func TestEndedTransactionsAreRememberedAsLongAsClientsAsk(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	const n = op.MaxDecisions + keptEnded
	endMany(t, f, 1000, 0, n)
	if f = Restored(t, Persist(t, TakeSnapshot(t, f))); outcome(f, 0) != op.Committed || outcome(f, n-1) != op.Committed || outcome(f, n) != op.Undecided {
		t.Fatalf("of %d transactions the first is %v, the last %v, the next %v", n, outcome(f, 0), outcome(f, n-1), outcome(f, n))
	}
	if f.Usage().SweepDue(1000 + askedFor + 1) {
		t.Error("ended transactions are swept as soon as nobody asks for them")
	}
	endMany(t, f, 1000+askedFor, n, 1)
	if outcome(f, 0) != op.Committed {
		t.Error("a transaction is forgotten while a client may ask for it")
	}
	endMany(t, f, 1000+askedFor+1, n+1, 1)
	if got := f.State().Txns().Bytes() / txns.EndedCost; got != keptEnded || outcome(f, 0) != op.Undecided {
		t.Errorf("%d transactions are left, want %d", got, keptEnded)
	}
	end := int64(1000 + op.DecisionTTL)
	if f.Usage().SweepDue(end-1) || !f.Usage().SweepDue(end) {
		t.Error("the others are not swept after an hour")
	}
	for Do(t, f, end, groupop.Sweep{Limit: 4096})[0].Number > 0 {
	}
	if got := f.State().Txns().Bytes() / txns.EndedCost; got != 2 {
		t.Errorf("after an hour %d transactions are left, want 2", got)
	}
	if got, want := f.Mark().Digest, Recount(t, f); got != want {
		t.Errorf("digest %016x, from the blocks %016x", got, want)
	}
}

// TestEndedTransactionsMakeRoomForRecords once nobody can ask for them.
func TestEndedTransactionsMakeRoomForRecords(t *testing.T) {
	t.Parallel()
	f := Limited(100_000)
	for i := range 16 {
		endMany(t, f, 1, 50*i, 50)
	}
	large := op.Set{Key: []byte("a"), Value: make([]byte, 50_000), Protect: true}
	if res := Do(t, f, 1+askedFor, large)[0]; !errors.Is(res.Err, op.ErrOutOfMemory) {
		t.Errorf("while clients may ask: %+v", res)
	}
	if res := Do(t, f, 2+askedFor, large)[0]; res.Err != nil {
		t.Errorf("after that: %+v", res)
	}
}

// TestADividedGroupEndsWhatTheOtherCarriesOut: both groups have the decisions from before. One of them tells the participants.
func TestADividedGroupEndsWhatTheOtherCarriesOut(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	e := endedOf(1, op.Committed)
	a := op.Attempt{ID: e.ID, Home: e.Home, Deadline: 1000 + op.TxnPatience}
	wantMoved := func(when string, want ...bool) {
		t.Helper()
		var got []bool
		for _, u := range f.Txns().Abandoned(a.Deadline+1, 9, nil) {
			got = append(got, u.Moved)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: moved %v, want %v", when, got, want)
		}
	}
	Do(t, f, 1000, txnop.Decide{Attempt: a, Commit: true, Participants: []uint16{9}})
	Do(t, f, 1000, groupop.Split{Change: 1, Child: 5, Slots: []groupop.SlotRun{{First: 0, Last: 8}}})
	wantMoved("while the group may get the slots back", false)
	Do(t, f, 1000, groupop.EndSplit{Change: 1, Gone: true})
	wantMoved("after the split", true)
	if res := Do(t, f, 1000, op.EndTxns{Txns: []op.EndedTxn{e}})[0]; res.Err != nil {
		t.Error(res.Err)
	}
	wantMoved("after the end")
}
