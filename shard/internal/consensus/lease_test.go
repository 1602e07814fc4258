package consensus

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// TestALeaseThatWasReturnedStaysAway, also if its question is answered later.
func TestALeaseThatWasReturnedStaysAway(t *testing.T) {
	t.Parallel()
	var leases proofs
	late := leases.begin()
	leases.prove(leases.begin())
	leases.drop()
	leases.prove(late)
	if got := leases.last(); !got.at.IsZero() {
		t.Errorf("there is a lease from %v after it was returned", got.at)
	}
	leases.prove(leases.begin())
	if leases.last().at.IsZero() {
		t.Error("there is no lease although it was asked for after the return")
	}
}

// TestNoLeaseBeforeTheOldLogIsApplied: a replica that has restarted does not know which keys the entries of
// its log change.
func TestNoLeaseBeforeTheOldLogIsApplied(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		_, followers := g.leader()
		node := followers[0].node
		g.fabric.Isolate(node) // so nobody tells it what is committed
		g.stop(node)
		g.start(node)
		r := g.replicas[node]
		leased := func() bool {
			r.leases.own.prove(r.leases.own.begin())
			_, ok := r.Leased(time.Now())
			return ok
		}
		if leased() {
			t.Errorf("a lease at index %d, while the log ends at %d", r.Applied(), r.end)
		}
		g.fabric.HealAll()
		time.Sleep(10 * time.Second)
		if !leased() {
			t.Errorf("no lease at index %d, although the old log ended at %d", r.Applied(), r.end)
		}
	})
}

// slowTally takes a while for each command.
type slowTally struct{ tally }

func (c *slowTally) Apply(command []byte) any {
	time.Sleep(time.Millisecond)
	return c.tally.Apply(command)
}

// TestALeaseShowsAllThatDidNotWaitForIt: a follower gets a lease while others write, and no entries from then
// on. What the leader shows meanwhile is in the state that the lease demands.
func TestALeaseShowsAllThatDidNotWaitForIt(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newEnsemble(t, 3, staging{machine: func(string) Machine { return SmallMachine(new(slowTally)) }, snapshotAfter: 1 << 20})
		defer g.close()
		leader, followers := g.leader()
		deaf := followers[0]
		time.Sleep(time.Second)
		g.fabric.CutOneWay(leader.node, deaf.node)
		var writer sync.WaitGroup
		writer.Go(func() {
			for range 40 {
				leader.Propose([]byte("x"), func(Result) {})
				time.Sleep(leaseTime / 200)
			}
		})
		time.Sleep(3 * time.Millisecond)
		index := leader.host.GrantLeases(t.Context(), deaf.node, []Claim{{Group: 1, Term: deaf.Term()}}, 0)[0]
		if index == 0 {
			t.Fatal("no lease")
		}
		writer.Wait()
		time.Sleep(leaseTime / 2)
		if shown := leader.Applied(); shown > index {
			t.Errorf("the leader shows entry %d; the follower lacks it, and its lease demands only entry %d", shown, index)
		}
		time.Sleep(time.Second) // all writes are answered
	})
}

// TestNobodyAsksForLeasesWithoutReads: one read alone is no reason for a lease either.
func TestNobodyAsksForLeasesWithoutReads(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		_, followers := g.leader()
		r := followers[0]
		var asked atomic.Int64
		r.host.cfg.Lease = func(context.Context, string, []Claim) []uint64 {
			asked.Add(1)
			return []uint64{r.Applied()}
		}
		time.Sleep(10 * time.Second) // it has caught up
		for _, step := range []struct {
			reads       int
			least, most int64 // questions
		}{{1, 0, 0}, {0, 0, 0}, {100, 10, 25}, {0, 0, 0}} {
			asked.Store(0)
			for range step.reads {
				r.Leased(time.Now())
				time.Sleep(leaseTime / 10)
			}
			if step.reads == 0 {
				time.Sleep(time.Minute)
			}
			if n := asked.Load(); n < step.least || n > step.most {
				t.Errorf("%d reads: asked for a lease %d times; want %d to %d", step.reads, n, step.least, step.most)
			}
		}
	})
}

func TestLeasesAreRenewedAfterTheSystemClockWasSetBack(t *testing.T) {
	t.Parallel()
	var r readLeases
	now := time.Now()
	r.renewed.Store(now.Add(time.Hour).UnixNano())
	if first, second := r.renews(now), r.renews(now); !first || second {
		t.Errorf("two reads ask for a lease: %v and %v; want only the first", first, second)
	}
}
