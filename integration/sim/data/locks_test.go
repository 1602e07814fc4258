package data

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// TestSimNoLateHolderWrites: holders are paused for longer than their leases and die, while nodes fail. In no register a
// newer holder's write is followed by that of an older one.
func TestSimNoLateHolderWrites(t *testing.T) {
	t.Parallel()
	simcluster.RunSeeds(t, suite.FewSeeds, holdLocks)
}

// holdLocks runs one simulation. With an even seed, the clocks of the nodes are an hour apart. Then leases and limits may
// end early.
func holdLocks(t *testing.T, seed uint64) *workload.Tally {
	total := workload.NewTally()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 4)
		apart := time.Duration((seed+1)%2) * time.Hour
		for i, m := range c.Init {
			c.Nodes[m.ID].Clock = func() int64 { return time.Now().Add(time.Duration(i%2) * apart).UnixMilli() }
		}
		c.Form()
		r := workload.NewFencedRegisters(t, 4, 3)
		hold := func(random *rand.Rand, _ string) {
			if cl := c.FromAny(random); cl != nil {
				r.Hold(cl, random)
			}
		}
		s := &sharers{c: c, oneGroup: apart != 0, results: map[string]string{}}
		lockUnderFaults(c, seed, time.Duration(suite.Often(suite.SimSeconds))*time.Second, hold, hold, s.share, s.work, s.take)
		acquisitions := r.Check(apart == 0)
		s.check(t, apart == 0)
		c.CheckDigests()
		total.Operations[workload.Done], total.Operations[workload.Refused] = acquisitions+len(s.shares)+len(s.results), r.Late
	})
	return total
}

// lockUnderFaults runs each activity by five callers while nodes fail and groups are divided.
func lockUnderFaults(c *simcluster.Cluster, seed uint64, long time.Duration, activities ...func(random *rand.Rand, who string)) {
	end := time.Now().Add(long)
	awaitDivided := c.DivideAll()
	defer keepBusy(seed, activities)()
	random, down := rand.New(rand.NewPCG(seed, 99)), ""
	for time.Now().Before(end) {
		down = c.NextFault(random, down)
		time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
	}
	c.Fabric.HealAll()
	if down != "" {
		c.Restart(down)
	}
	awaitDivided()
}

// keepBusy runs each activity by five callers until stop is called, which waits for them.
func keepBusy(seed uint64, activities []func(random *rand.Rand, who string)) (stop func()) {
	var stopped atomic.Bool
	var callers sync.WaitGroup
	for i := range 5 * len(activities) {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		callers.Go(func() {
			for n := 0; !stopped.Load(); n++ {
				activities[i%len(activities)](random, fmt.Sprintf("%d/%d", i, n))
				time.Sleep(time.Duration(1+random.IntN(50)) * time.Millisecond)
			}
		})
	}
	return func() {
		stopped.Store(true)
		callers.Wait()
	}
}

// TestSimAThousandWaitersKeepTheirOrder while leaders die: the lock passes from one to the next in the order in which they came, and no
// two have it.
func TestSimAThousandWaitersKeepTheirOrder(t *testing.T) {
	short.Skip(t)
	waiters, deaths := 1000, 3
	if suite.Race {
		waiters = 200 // that shows no other races
	}
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		home := c.Init[0].ID // of all waiters. It stays, since a node that stops ends the waits of its clients
		cl, ctx := c.From(home), context.Background()
		first, err := cl.Acquire(ctx, "lock", client.LockTTL(time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		type turn struct {
			waiter int
			token  uint64
		}
		got, release := make(chan turn), make(chan bool)
		var all sync.WaitGroup
		for i := range waiters {
			all.Go(func() {
				g, err := cl.Acquire(ctx, "lock", client.LockTTL(time.Hour))
				if err != nil {
					t.Errorf("waiter %d: %v", i, err)
				}
				got <- turn{i, g.Token}
				<-release
				if err := cl.Release(ctx, "lock", g.Token); err != nil {
					t.Errorf("waiter %d gives the lock back: %v", i, err)
				}
			})
			time.Sleep(time.Millisecond)
		}
		if err := cl.Release(ctx, "lock", first.Token); err != nil {
			t.Fatal(err)
		}
		last := first.Token
		for i := range waiters {
			next := <-got
			if next.waiter != i || next.token <= last {
				t.Fatalf("waiter %d has the lock with token %d, after %d; want waiter %d", next.waiter, next.token, last, i)
			}
			if last = next.token; i%(waiters/deaths) == 10 {
				killLeader(c, 1, home)
				select {
				case other := <-got:
					t.Fatalf("waiters %d and %d have the lock", i, other.waiter)
				default:
				}
			}
			release <- true
		}
		all.Wait()
	})
}

// killLeader stops the leader of a group, and starts it again when there is another one. If the node that stays leads the group, it hands
// over before.
func killLeader(c *simcluster.Cluster, group uint64, stays string) {
	for c.Leader(group) == stays {
		c.At(stays, clusterop.Transfer{Group: group, To: c.Without(stays)[0]}, op.Local)
		time.Sleep(100 * time.Millisecond)
	}
	dead := c.Leader(group)
	c.Halt(dead)
	time.Sleep(5 * time.Second)
	c.Restart(dead)
}

// TestSimOnlyRenewedLeasesOutliveElections: leaders change every three seconds. Whoever renews its lease keeps the lock, and
// abandoned locks become free.
func TestSimOnlyRenewedLeasesOutliveElections(t *testing.T) {
	simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
		cl := c.From("n1")
		var kept []*client.Lock
		for i := range 20 {
			l, err := cl.Lock(t.Context(), fmt.Sprint("kept ", i), client.LockTTL(5*time.Second))
			if err != nil {
				t.Fatal(err)
			}
			if _, err := cl.Acquire(t.Context(), fmt.Sprint("abandoned ", i), client.LockTTL(20*time.Second)); err != nil {
				t.Fatal(err)
			}
			kept = append(kept, l)
		}
		for i := range 20 { // two minutes
			gone := c.Init[1+i%2].ID
			if i%4 < 2 {
				c.Halt(gone)
				time.Sleep(3 * time.Second)
				c.Restart(gone)
			} else { // it comes back and believes that it still leads
				c.Fabric.Isolate(gone)
				time.Sleep(3 * time.Second)
				c.Fabric.HealAll()
			}
			time.Sleep(3 * time.Second)
		}
		for i, l := range kept {
			select {
			case <-l.Lost():
				t.Errorf("the lock %s was lost", l.Name())
			default:
			}
			if err := l.Unlock(t.Context()); err != nil {
				t.Error(err)
			}
			if holder, err := cl.Holder(t.Context(), fmt.Sprint("abandoned ", i)); err != nil || holder.Token != 0 {
				t.Errorf("%+v still has an abandoned lock, %v", holder, err)
			}
		}
	})
}

// TestSimAWaiterThatIsCutOffIsPassedOver when its lease has ended: it gives up, and the next one gets the lock at once.
func TestSimAWaiterThatIsCutOffIsPassedOver(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		cutOff := c.Follower(0, 1)
		here := c.From(c.Without(cutOff)[0])
		first, err := here.Acquire(t.Context(), "lock", client.LockTTL(time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		wait := func(at *client.Client) chan error {
			ended := make(chan error, 1)
			go func() {
				_, err := at.Acquire(context.Background(), "lock", client.LockTTL(3*time.Second))
				ended <- err
			}()
			time.Sleep(100 * time.Millisecond)
			return ended
		}
		gone, next := wait(c.From(cutOff)), wait(here)
		c.Fabric.Isolate(cutOff)
		time.Sleep(10 * time.Second)
		released := time.Now()
		if err := here.Release(t.Context(), "lock", first.Token); err != nil {
			t.Fatal(err)
		}
		if err := <-next; err != nil || time.Since(released) > time.Second {
			t.Errorf("the next one has the lock after %v, %v", time.Since(released), err)
		}
		if err := <-gone; !errors.Is(err, client.ErrUnavailable) || time.Since(released) > time.Minute {
			t.Errorf("whoever is cut off is told %v after %v", err, time.Since(released))
		}
	})
}

// TestSimTheHolderHearsFirst: whoever is cut off with a lock learns that it is lost before somebody else gets it.
func TestSimTheHolderHearsFirst(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		for i := range 3 { // one of them leads the lock's group
			holder, next := c.From(c.Init[i].ID), c.From(c.Init[(i+1)%3].ID)
			l, err := holder.Lock(t.Context(), "lock", client.LockTTL(3*time.Second))
			if err != nil {
				t.Fatal(err)
			}
			c.Fabric.Isolate(c.Init[i].ID)
			g, err := next.Acquire(t.Context(), "lock", client.LockTTL(time.Minute))
			if err != nil {
				t.Fatal(err)
			}
			select {
			case <-l.Lost():
			default:
				t.Errorf("%s believes that it has the lock, and %s has it", c.Init[i].ID, c.Init[(i+1)%3].ID)
			}
			c.Fabric.HealAll()
			if err := l.Unlock(t.Context()); !errors.Is(err, client.ErrFenced) {
				t.Errorf("giving back a lock that was lost: %v", err)
			}
			if err := next.Release(t.Context(), "lock", g.Token); err != nil {
				t.Error(err)
			}
		}
	})
}
