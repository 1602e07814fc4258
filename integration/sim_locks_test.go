package integration

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/testkit/short"
	"github.com/ringraft/ringraft/op"
	callerpkg "github.com/ringraft/ringraft/transport/caller"
)

// from returns a client within a node, or nil while the node is stopped.
func (c *simCluster) from(id string) *client.Client {
	if inside := c.nodes[id].inside.Load(); inside != nil {
		return client.Within(inside, new(callerpkg.Seen), access.System)
	}
	return nil
}

// fromAny returns a client within any node, or nil if that is stopped.
func (c *simCluster) fromAny(random *rand.Rand) *client.Client {
	return c.from(c.init[random.IntN(len(c.init))].ID)
}

// TestSimNoLateHolderWrites: holders are paused for longer than their leases and die, while nodes fail. In no register a
// newer holder's write is followed by that of an older one.
func TestSimNoLateHolderWrites(t *testing.T) {
	t.Parallel()
	simulateSeeds(t, fewSeeds, holdLocks)
}

// holdLocks runs one simulation. With an even seed, the clocks of the nodes are an hour apart. Then leases and limits may
// end early.
func holdLocks(t *testing.T, seed uint64) *tally {
	total := newTally()
	inFakeTime(t, func(t *testing.T) {
		c := newUnformedCluster(t, 3, 4)
		apart := time.Duration((seed+1)%2) * time.Hour
		for i, m := range c.init {
			c.nodes[m.ID].clock = func() int64 { return time.Now().Add(time.Duration(i%2) * apart).UnixMilli() }
		}
		c.form()
		r := newFencedRegisters(t, 4, 3)
		hold := func(random *rand.Rand, _ string) {
			if cl := c.fromAny(random); cl != nil {
				r.hold(cl, random)
			}
		}
		s := &sharers{c: c, oneGroup: apart != 0, results: map[string]string{}}
		c.lockUnderFaults(seed, time.Duration(often(seconds))*time.Second, hold, hold, s.share, s.work, s.take)
		acquisitions := r.check(apart == 0)
		s.check(t, apart == 0)
		c.checkDigests()
		total.operations[done], total.operations[refused] = acquisitions+len(s.shares)+len(s.results), r.late
	})
	return total
}

// lockUnderFaults runs each activity by five callers while nodes fail and groups are divided.
func (c *simCluster) lockUnderFaults(seed uint64, long time.Duration, activities ...func(random *rand.Rand, who string)) {
	end := time.Now().Add(long)
	awaitDivided := c.divideAll()
	defer keepBusy(seed, activities)()
	random, down := rand.New(rand.NewPCG(seed, 99)), ""
	for time.Now().Before(end) {
		down = c.nextFault(random, down)
		time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
	}
	c.fabric.HealAll()
	if down != "" {
		c.restart(down)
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
	if raceEnabled {
		waiters = 200 // that shows no other races
	}
	simulate(t, 1, func(t *testing.T, c *simCluster) {
		home := c.init[0].ID // of all waiters. It stays, since a node that stops ends the waits of its clients
		cl, ctx := c.from(home), context.Background()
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
				c.killLeader(1, home)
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
func (c *simCluster) killLeader(group uint64, stays string) {
	for c.leader(group) == stays {
		c.at(stays, op.Transfer{Group: group, To: c.without(stays)[0]}, op.Local)
		time.Sleep(100 * time.Millisecond)
	}
	dead := c.leader(group)
	c.halt(dead)
	time.Sleep(5 * time.Second)
	c.restart(dead)
}

// TestSimOnlyRenewedLeasesOutliveElections: leaders change every three seconds. Whoever renews its lease keeps the lock, and
// abandoned locks become free.
func TestSimOnlyRenewedLeasesOutliveElections(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *simCluster) {
		cl := c.from("n1")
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
			gone := c.init[1+i%2].ID
			if i%4 < 2 {
				c.halt(gone)
				time.Sleep(3 * time.Second)
				c.restart(gone)
			} else { // it comes back and believes that it still leads
				c.fabric.Isolate(gone)
				time.Sleep(3 * time.Second)
				c.fabric.HealAll()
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
	simulate(t, 1, func(t *testing.T, c *simCluster) {
		cutOff := c.follower(0, 1)
		here := c.from(c.without(cutOff)[0])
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
		gone, next := wait(c.from(cutOff)), wait(here)
		c.fabric.Isolate(cutOff)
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
	simulate(t, 1, func(t *testing.T, c *simCluster) {
		for i := range 3 { // one of them leads the lock's group
			holder, next := c.from(c.init[i].ID), c.from(c.init[(i+1)%3].ID)
			l, err := holder.Lock(t.Context(), "lock", client.LockTTL(3*time.Second))
			if err != nil {
				t.Fatal(err)
			}
			c.fabric.Isolate(c.init[i].ID)
			g, err := next.Acquire(t.Context(), "lock", client.LockTTL(time.Minute))
			if err != nil {
				t.Fatal(err)
			}
			select {
			case <-l.Lost():
			default:
				t.Errorf("%s believes that it has the lock, and %s has it", c.init[i].ID, c.init[(i+1)%3].ID)
			}
			c.fabric.HealAll()
			if err := l.Unlock(t.Context()); !errors.Is(err, client.ErrFenced) {
				t.Errorf("giving back a lock that was lost: %v", err)
			}
			if err := next.Release(t.Context(), "lock", g.Token); err != nil {
				t.Error(err)
			}
		}
	})
}
