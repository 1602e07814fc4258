package client

import (
	"context"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// sums are what the callers of a client add to counters. All who add to the same counter in the same direction share a [sum], as long as there is one
// of them.
type sums struct {
	mu    sync.Mutex
	byWay map[way]*sum
	spare sync.Pool // of *addend
}

// way is a counter, and whether it goes up or down. In one direction, a sum fits exactly if all addends fit one after another, in any order.
type way struct {
	Counter
	down bool
}

func (s *sums) join(w way) *sum {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.byWay[w]
	if a == nil {
		a = newSum(w)
		if s.byWay == nil {
			s.byWay = map[way]*sum{}
		}
		s.byWay[w] = a
	}
	a.callers++
	return a
}

// leave ends the sum with its last caller, and the request that nobody waits for any more.
func (s *sums) leave(a *sum) {
	s.mu.Lock()
	a.callers--
	last := a.callers == 0
	if last {
		delete(s.byWay, a.way)
	}
	s.mu.Unlock()
	if last {
		a.rounds.Close()
	}
}

func (s *sums) add(ctx context.Context, w way, size uint64) error {
	a := s.join(w)
	defer s.leave(a)
	x, _ := s.spare.Get().(*addend)
	if x == nil {
		x = &addend{answer: make(chan error, 1), timer: time.NewTimer(longestSum)}
	}
	x.size = size
	x.state.Store(addendWaits)
	if !a.rounds.Add(x) {
		return op.Unavailable("too many callers add to %q at this client", w.name)
	}
	err, answered := x.await(ctx, w.client.caller.RequestTimeout())
	if answered {
		x.size = 0
		s.spare.Put(x)
	}
	return err
}

// addend is what one caller adds.
type addend struct {
	size   uint64 // without its sign
	state  atomic.Uint32
	answer chan error  // has room for one
	timer  *time.Timer // reused: a new one would be a fifth of the cost of an addition
}

// The states of an addend.
const (
	addendWaits uint32 = iota
	addendSent         // and may be counted
	addendLeft         // its caller has left
)

// await returns the answer, or why the caller leaves without one.
func (x *addend) await(ctx context.Context, limit time.Duration) (err error, answered bool) {
	var timeout <-chan time.Time
	if _, limited := ctx.Deadline(); !limited {
		x.timer.Reset(limit)
		defer x.timer.Stop()
		timeout = x.timer.C
	}
	select {
	case err := <-x.answer:
		return err, true
	case <-ctx.Done():
		err = ctx.Err() // not its cause, which may match ErrRefused
	case <-timeout:
		err = context.DeadlineExceeded
	}
	if x.state.Swap(addendLeft) == addendWaits {
		return &op.Error{Kind: op.KindUnavailable, Message: "the call ended before the addition was sent: " + err.Error(), Cause: err}, false
	}
	select {
	case err := <-x.answer:
		return err, true
	default:
		return &op.Error{Kind: op.KindUnknown, Message: "the addition may be counted; the call ended before the answer came: " + err.Error(), Cause: err}, false
	}
}

// sum adds up what callers add to a counter while the last request is under way. It is sent as one.
type sum struct {
	way
	callers int // under sums.mu
	rounds  *tasks.Rounds[*addend]

	// Only rounds use the rest.
	part  int   // to which this adds
	value int64 // of the part, at the last answer
}

const (
	// longestSum is more than any caller waits. When all have left, their request ends.
	longestSum = 24 * time.Hour
	// anyRoom is the most that a request can add.
	anyRoom = math.MaxInt64
)

func newSum(w way) *sum {
	a := &sum{way: w, part: rand.N(w.parts)}
	a.rounds = tasks.NewRounds(a.send)
	a.rounds.Collect = w.collecting
	return a
}

// send sends what callers wait for, and answers all of them.
func (a *sum) send(ctx context.Context, waiting []*addend) {
	ctx, cancel := context.WithTimeout(ctx, longestSum)
	defer cancel()
	for room := uint64(anyRoom); len(waiting) > 0; {
		sent, later, size := choose(waiting, room)
		if len(sent)+len(later) == 0 {
			return // all have left
		}
		if len(sent) == 0 {
			waiting, room = a.findRoom(ctx, later)
			continue
		}
		res, err := a.addSize(ctx, size)
		if err != nil {
			answer(sent, err)
			waiting, room = later, anyRoom
			continue
		}
		a.value = res.Number
		room = a.room(a.part, a.value)
		if res.Unmet {
			takeBack(sent)
			waiting = append(sent, later...)
			continue
		}
		answer(sent, nil)
		waiting = later
	}
}

// addSize adds to the part. If that does not exist yet, addSize creates it before.
func (a *sum) addSize(ctx context.Context, size uint64) (op.Result, error) {
	for {
		res, err := a.client.do(ctx, a.step(a.part, a.signed(size)), Local)
		if err != nil || !res.Unmet || res.Found {
			return res, err
		}
		if err := a.create(ctx, a.part); err != nil {
			return res, err
		}
	}
}

// choose returns those who fit into the room together, and those who do not. It leaves out those whose callers have left.
func choose(waiting []*addend, room uint64) (sent, later []*addend, size uint64) {
	sent = waiting[:0] // not overwritten: a filter in place
	for _, x := range waiting {
		switch {
		case x.size > room-size:
			later = append(later, x)
		case x.state.CompareAndSwap(addendWaits, addendSent):
			sent = append(sent, x)
			size += x.size
		}
	}
	return sent, later, size
}

// takeBack notes that nothing of what was sent is counted.
func takeBack(sent []*addend) {
	for _, x := range sent {
		x.state.CompareAndSwap(addendSent, addendWaits)
	}
}

func answer(addends []*addend, err error) {
	for _, x := range addends {
		x.answer <- err
	}
}
