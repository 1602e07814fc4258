package txn

import (
	"cmp"
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// noLeaders is a node that leads no group.
type noLeaders struct{}

func (noLeaders) ExpectPrepare(uint64)                         {}
func (noLeaders) Finish(uint64, txnop.Finish) <-chan op.Result { return nil }

// exchange is a request that the groups expect, and their reply.
type exchange struct {
	request string
	reply   op.Result
}

func describe(o op.Op) string {
	outcome := map[bool]string{true: "commit", false: "abort"}
	switch o := o.(type) {
	case txnop.Decide:
		return outcome[o.Commit]
	case txnop.Finish:
		if o.Forget {
			return "finish and forget " + outcome[o.Commit]
		}
		return "finish " + outcome[o.Commit]
	case op.EndTxns:
		return "end " + outcome[o.Txns[0].Outcome == op.Committed]
	}
	return o.Code().String()
}

// overTwoGroups returns a map, and a transaction with a key in each of its groups.
func overTwoGroups(t *testing.T) (*placement.Map, txnop.Txn) {
	t.Helper()
	m, err := placement.New("c", []placement.Node{{ID: "n1"}}, 2, 1, placement.Settings{})
	if err != nil {
		t.Fatal(err)
	}
	m.FeatureLevel = op.NewestFeatures
	a, b := []byte("a"), []byte("b")
	for m.GroupOf(op.XXHash.SlotOf(a)) == m.GroupOf(op.XXHash.SlotOf(b)) {
		b[0]++
	}
	return &m, txnop.Txn{ID: make([]byte, op.TxnIDSize), Then: []op.Op{op.Delete{Key: a}, op.Delete{Key: b}}}
}

func TestStepsOfATransaction(t *testing.T) {
	ok, committed := op.Result{}, op.Result{Number: int64(op.Committed)}
	lost, locked := op.Fail(op.UnknownOutcome("no answer")), op.Fail(&op.Error{Kind: op.KindLocked})
	for name, tc := range map[string]struct {
		steps []exchange
		want  op.Result
	}{
		"all groups agree":                {[]exchange{{"prepare", ok}, {"commit", committed}, {"finish and forget commit", ok}, {"end commit", ok}}, ok},
		"a participant's condition fails": {[]exchange{{"prepare", op.Result{Unmet: true}}, {"end abort", ok}}, op.Result{Unmet: true}},
		"the home group's condition fails": {
			[]exchange{{"prepare", ok}, {"commit", op.Result{Unmet: true}}, {"finish and forget abort", ok}, {"end abort", ok}}, op.Result{Unmet: true},
		},
		"a key is locked at first": {
			[]exchange{{"prepare", locked}, {"prepare", ok}, {"commit", committed}, {"finish and forget commit", ok}, {"end commit", ok}}, ok,
		},
		"a prepare may still arrive": {[]exchange{{"prepare", lost}, {"finish abort", ok}, {"end abort", ok}}, op.Fail(op.Unavailable("aborted"))},
		"the reply to the commit is lost": {
			[]exchange{{"prepare", ok}, {"commit", lost}, {"abort", committed}, {"finish and forget commit", ok}, {"end commit", ok}}, ok,
		},
		"the home group is silent": {[]exchange{{"prepare", ok}, {"commit", lost}, {"abort", lost}}, lost},
	} {
		bubble.Test(t, func(t *testing.T) {
			m, o := overTwoGroups(t)
			left := tc.steps
			do := func(_ context.Context, o op.Op, doubted *bool) op.Result {
				if len(left) == 0 || left[0].request != describe(o) {
					t.Errorf("%s: step %d is %q", name, len(tc.steps)-len(left)+1, describe(o))
					return lost
				}
				reply := left[0].reply
				if left = left[1:]; reply.Err == lost.Err {
					*doubted = true
				}
				return reply
			}
			c := New(t.Context(), Config{Self: "n1", Clock: func() int64 { return 1 }, Map: func() *placement.Map { return m }, Do: do, Work: new(tasks.Group), Local: noLeaders{}})
			defer c.Close()
			got := c.Run(m, o, nil)
			synctest.Wait()
			if got.Unmet != tc.want.Unmet || kindOf(got) != kindOf(tc.want) || len(left) > 0 {
				t.Errorf("%s: got %+v with %d steps left, want %+v", name, got, len(left), tc.want)
			}
		})
	}
}

// quietTickets returns the tickets of a node's executor for the result of overTwoGroups. That of the home group is the first.
func quietTickets(o txnop.Txn, node string) []op.Compare {
	number := NumberOf(node)
	other := max(op.XXHash.SlotAt(o, 0), op.XXHash.SlotAt(o, 1))
	return []op.Compare{txnop.UnderReservation(txnop.Home(op.XXHash, o), number, true), txnop.UnderReservation(other, number, true)}
}

// TestTheReplyWaitsForAPartWithoutATicket. Such a part results from a split after the executor's run. Session reads would not wait for it.
func TestTheReplyWaitsForAPartWithoutATicket(t *testing.T) {
	for tickets, wantFinished := range map[int]bool{1: true, 2: false} {
		bubble.Test(t, func(t *testing.T) {
			m, o := overTwoGroups(t)
			o.Compares = quietTickets(o, "n2")[:tickets]
			var finished atomic.Bool
			do := func(_ context.Context, o op.Op, _ *bool) op.Result {
				if o.Code() == op.CodeFinish {
					time.Sleep(time.Millisecond)
					finished.Store(true)
				}
				return op.Result{Number: int64(op.Committed)}
			}
			c := New(t.Context(), Config{Self: "n1", Clock: func() int64 { return 1 }, Map: func() *placement.Map { return m }, Do: do, Work: new(tasks.Group), Local: noLeaders{}})
			defer c.Close()
			if res := c.Run(m, o, nil); res.Err != nil || finished.Load() != wantFinished {
				t.Errorf("%d tickets: error %v, finished before the reply: %v, want %v", tickets, res.Err, finished.Load(), wantFinished)
			}
			time.Sleep(time.Second)
		})
	}
}

// failingLeader coordinates for its followers, and fails before Finish.
type failingLeader struct{ answer op.Result }

func (l failingLeader) Forward(context.Context, []uint64, txnop.Txn) (op.Result, bool) {
	return l.answer, true
}

func (failingLeader) AwaitFinish(context.Context, op.Attempt, op.GroupIndex) bool {
	return false
}

// TestAFollowerFinishesButDoesNotEndWhatItsLeaderHasCommitted. After a split, the leader may have prepared more parts than the follower knows.
func TestAFollowerFinishesButDoesNotEndWhatItsLeaderHasCommitted(t *testing.T) {
	for want, answer := range map[string]op.Result{
		"abort, finish commit": op.Fail(op.UnknownOutcome("no answer")),
		"finish commit":        {Detail: op.EncodeDetail([]op.GroupIndex{{Group: 1, Index: 1}})},
	} {
		bubble.Test(t, func(t *testing.T) {
			m, o := overTwoGroups(t)
			o.Compares = quietTickets(o, "n1")
			var steps []string
			do := func(_ context.Context, o op.Op, _ *bool) op.Result {
				steps = append(steps, describe(o))
				return op.Result{Number: int64(op.Committed)}
			}
			c := New(t.Context(), Config{
				Self: "n1", Clock: func() int64 { return 1 }, Map: func() *placement.Map { return m }, Do: do, Work: new(tasks.Group),
				Followers: failingLeader{answer},
			})
			defer c.Close()
			res := c.Run(m, o, nil)
			synctest.Wait()
			if got := strings.Join(steps, ", "); res.Err != nil || got != want {
				t.Errorf("error %v after the steps %q, want %q", res.Err, got, want)
			}
		})
	}
}

func kindOf(res op.Result) op.Kind { return cmp.Or(res.Err, new(op.Error)).Kind }

func TestAReadBehindAPreparedWriteHasItsVersion(t *testing.T) {
	key := []byte("h")
	read := op.Elements{Key: key, Name: []byte("hkeys")}
	write := op.Element{Key: key, Name: []byte("hset")}
	p := txnPart{
		ops:      []op.Op{read, write, read, op.Delete{Key: key}, read},
		places:   []int{0, 1, 2, 3, 4},
		results:  make([]op.Result, 5),
		versions: []op.Item{{Key: key, Version: 7}},
	}
	results := make([]op.Result, len(p.ops))
	p.placeResults(op.XXHash, results)
	for i, want := range []uint64{0, 7, 7, 7, 0} {
		if results[i].Version != want {
			t.Errorf("operation %d has version %d, want %d", i, results[i].Version, want)
		}
	}
}
