package integration

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard"
)

// lateParts loses the answers to some requests of coordinators, and lets copies of the requests arrive up to four seconds later. The zero
// value does nothing.
type lateParts struct {
	mu     sync.Mutex
	random *rand.Rand // nil: all goes well

	loseFinish atomic.Bool // the next request to finish does not arrive
}

func (l *lateParts) begin(seed uint64) { l.set(rand.New(rand.NewPCG(seed, 7))) }
func (l *lateParts) end()              { l.set(nil) }

func (l *lateParts) set(random *rand.Rand) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.random = random
}

// copyAfter returns when a copy of the next request arrives, if there is one.
func (l *lateParts) copyAfter() (after time.Duration, copied bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.random == nil || l.random.IntN(4) > 0 {
		return 0, false
	}
	return time.Duration(l.random.IntN(4000)) * time.Millisecond, true
}

func (l *lateParts) wrap(do shard.Do) shard.Do {
	return func(ctx context.Context, o op.Op, doubted *bool) op.Result {
		if o.Code() == op.CodeFinish && l.loseFinish.Swap(false) {
			return op.Fail(op.Unavailable("the group has no leader"))
		}
		if after, copied := l.copyAfter(); copied && doubted != nil {
			*doubted = true // as after an attempt without an answer
			go func() {
				time.Sleep(after)
				do(context.Background(), o, nil)
			}()
		}
		return do(ctx, o, doubted)
	}
}

// TestSimLateRequestsLockNothing: a request to prepare that arrives after the transaction has finished does not lock its keys again.
func TestSimLateRequestsLockNothing(t *testing.T) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newSimCluster(t, 3, 3)
		m := c.clusterMap()
		var ids txnIDs
		c.late.begin(1)
		for range 20 {
			o := op.Txn{ID: ids.next()}
			for _, g := range m.Groups {
				o.Then = append(o.Then, op.Add{Key: keyOf(m, g.ID), Delta: 1})
			}
			if res := c.at("n1", o, op.Local); res.Err != nil {
				t.Fatal(res.Err)
			}
			for range 45 {
				time.Sleep(100 * time.Millisecond)
				c.noLocks()
			}
		}
		c.late.end()
		for _, g := range m.Groups {
			if got := string(c.do(op.Get{Key: keyOf(m, g.ID)}, op.Linearizable).Value); got != "20" {
				t.Errorf("a key of group %d shows %s of 20 transactions", g.ID, got)
			}
		}
	})
}

// TestSimAGroupThatMissesTheDecisionIsToldAgain, long before the deadline of the transaction.
func TestSimAGroupThatMissesTheDecisionIsToldAgain(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *simCluster) {
		var ids txnIDs
		m, o := c.clusterMap(), op.Txn{ID: ids.next()}
		for _, g := range m.Groups {
			o.Then = append(o.Then, op.Add{Key: keyOf(m, g.ID), Delta: 1})
		}
		c.late.loseFinish.Store(true)
		if res := c.at("n1", o, op.Local); res.Err != nil || c.late.loseFinish.Load() {
			t.Fatalf("the transaction has not reached its last step: %v", res.Err)
		}
		time.Sleep(200 * time.Millisecond)
		c.noLocks()
	})
}
