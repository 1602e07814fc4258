package data

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// sharers share a semaphore and a rate limit, and do works of which each is to be done once.
type sharers struct {
	c *simcluster.Cluster
	// oneGroup keeps each work and its effects in one group. Transactions over several need clocks that agree.
	oneGroup bool

	mu      sync.Mutex
	shares  []workload.Span   // from the answer until the lease ended, or was about to be given back
	taken   []workload.Span   // of units, from the question to the answer
	results map[string]string // of works that are done
}

const semaphoreUnits = 3

// share holds a unit of the semaphore for a while.
func (s *sharers) share(random *rand.Rand, who string) {
	cl := s.c.FromAny(random)
	if cl == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	ttl := time.Duration(50+random.IntN(500)) * time.Millisecond
	g, err := cl.Acquire(ctx, "semaphore", client.Units(1, semaphoreUnits), client.LockTTL(ttl), client.LockWait(2*time.Second), client.LockOwner(who))
	if workload.Failed(s.c.T, err, client.ErrBusy) {
		return
	}
	held := workload.Span{From: time.Now(), To: g.Until}
	time.Sleep(time.Duration(random.Int64N(int64(2 * ttl))))
	held.EndBy(time.Now())
	s.mu.Lock()
	s.shares = append(s.shares, held)
	s.mu.Unlock()
	workload.Failed(s.c.T, cl.Release(ctx, "semaphore", g.Token), client.ErrFenced)
}

// work does one of some works, unless somebody has done it, and sometimes dies over it.
func (s *sharers) work(random *rand.Rand, who string) {
	cl := s.c.FromAny(random)
	if cl == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	name := fmt.Sprintf("work %d", time.Now().Unix()/2)
	if s.oneGroup {
		name = "{" + name + "}"
	}
	w, err := cl.Claim(ctx, name, nil, 24*time.Hour, client.LockTTL(100*time.Millisecond), client.LockOwner(who))
	if workload.Failed(s.c.T, err, client.ErrBusy) {
		return
	}
	result := string(w.Result)
	time.Sleep(time.Duration(random.IntN(200)) * time.Millisecond)
	if !w.Done {
		if random.IntN(3) == 0 || workload.Failed(s.c.T, w.Complete(ctx, []byte(who), client.AddOp("effects of "+name, 1)), client.ErrFenced) {
			return
		}
		result = who
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if first, known := s.results[name]; known && first != result {
		s.c.T.Errorf("%s has the results %s and %s", name, first, result)
	}
	s.results[name] = result
}

var sharedRate = client.Rate{Units: 10, Per: time.Second, Burst: 5}

// take takes a unit from the rate limit.
func (s *sharers) take(random *rand.Rand, _ string) {
	cl := s.c.FromAny(random)
	if cl == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	asked := time.Now()
	t, err := cl.Take(ctx, "limit", 1, sharedRate)
	if workload.Failed(s.c.T, err) || !t.OK {
		time.Sleep(t.Retry + 100*time.Millisecond)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.taken = append(s.taken, workload.Span{From: asked, To: time.Now()})
}

// check compares what they were told. If the clocks agreed, nothing may have ended early.
func (s *sharers) check(t *testing.T, agreed bool) {
	t.Helper()
	overlaps, exceeded := workload.Overlapping(s.shares, semaphoreUnits), 0
	for _, first := range s.taken {
		within := slices.DeleteFunc(slices.Clone(s.taken), func(u workload.Span) bool { return u.From.Before(first.From) })
		slices.SortFunc(within, func(a, b workload.Span) int { return a.To.Compare(b.To) })
		for n, u := range within {
			if most := sharedRate.Burst + int64(u.To.Sub(first.From)*time.Duration(sharedRate.Units)/sharedRate.Per) + 1; int64(n) >= most {
				exceeded++
			}
		}
	}
	t.Logf("%d shares with %d overlaps; %d units, %d times too many; %d works", len(s.shares), overlaps, len(s.taken), exceeded, len(s.results))
	if agreed && overlaps+exceeded > 0 {
		t.Error("too many had a share or a unit at the same time")
	}
	if len(s.shares) < 20 || len(s.taken) < 20 || len(s.results) < 5 {
		t.Error("that proves little")
	}
	for name := range s.results {
		n, err := s.c.From("n1").Add(t.Context(), "effects of "+name, 0)
		for try := 0; errors.Is(err, client.ErrUnavailable) && try < 10; try++ { // a transaction whose coordinator died can hold the key for 20 s
			n, err = s.c.From("n1").Add(t.Context(), "effects of "+name, 0)
		}
		if err != nil || n != 1 {
			t.Errorf("%s had its effect %d times, %v", name, n, err)
		}
	}
}
