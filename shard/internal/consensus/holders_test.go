package consensus

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// TestNobodyShowsAnEntryThatAHolderLacks: one follower has a lease and gets no entries. The other one has
// them, and hears from later entries that the first is committed. Neither it nor the leader may apply one
// before the lease has ended.
func TestNobodyShowsAnEntryThatAHolderLacks(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		leader, followers := g.leader()
		time.Sleep(time.Second) // all know what is committed
		deaf, hears := followers[0], followers[1]
		g.fabric.CutOneWay(leader.node, deaf.node)
		if !leader.holders.grant(leader.Term(), deaf.node, 0) {
			t.Fatal("no lease")
		}
		before := leader.Applied()
		for range 20 {
			leader.Propose([]byte("x"), func(Result) {})
			time.Sleep(4 * time.Millisecond)
			if leader.Applied() != before || hears.Applied() != before {
				t.Fatalf("applied are %d at the leader and %d at the follower; both must wait at %d", leader.Applied(), hears.Applied(), before)
			}
		}
		time.Sleep(leaseWait)
		synctest.Wait()
		if leader.Applied() != before+20 {
			t.Errorf("applied after the lease: %d, want %d", leader.Applied(), before+20)
		}
	})
}

// slowApplier takes a time for each batch of entries.
type slowApplier struct {
	Machine
	delay atomic.Int64
}

func (m *slowApplier) ApplyBatch(entries []*raft.Log) []any {
	time.Sleep(time.Duration(m.delay.Load()))
	return m.Machine.ApplyBatch(entries)
}

func TestNoFollowerShowsMoreThanItsLeader(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newEnsemble(t, 3, staging{machine: func(string) Machine { return &slowApplier{Machine: SmallMachine(new(tally))} }, snapshotAfter: 1 << 20})
		defer g.close()
		leader, followers := g.leader()
		time.Sleep(time.Second)
		want := leader.Applied() + 20
		leader.machine.(*slowApplier).delay.Store(int64(10 * time.Millisecond))
		for range 20 {
			leader.Propose([]byte("x"), func(Result) {})
			time.Sleep(3 * time.Millisecond)
			if shown := followers[0].Applied(); shown > leader.Applied() {
				t.Errorf("a follower has applied %d, and its leader %d", shown, leader.Applied())
			}
		}
		time.Sleep(200 * time.Millisecond)
		if got := followers[0].Applied(); got != want {
			t.Errorf("in the end, a follower has applied %d, want %d", got, want)
		}
	})
}
