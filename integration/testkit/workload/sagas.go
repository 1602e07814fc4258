package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/saga"
)

// SagaLedger starts sagas, and has workers who do them. It is also their partner, who does each key once. So it knows in the end what must
// have happened.
type SagaLedger struct {
	t    *testing.T
	next atomic.Int64

	mu      sync.Mutex
	started []string        // ids of sagas that are surely there
	done    map[string]bool // by key
	paid    map[string]int  // by saga: payments less refunds
	mails   map[string]int  // by saga
	repeats int             // calls of the partner with a key that was done before
}

func NewSagaLedger(t *testing.T) *SagaLedger {
	return &SagaLedger{t: t, done: map[string]bool{}, paid: map[string]int{}, mails: map[string]int{}}
}

// Of each saga, the stock, the parcel and the queue are in groups of their own. Every fourth saga is refused by the carrier.
const soldKey = "sold"

func (l *SagaLedger) orders(random *rand.Rand) saga.Saga[string] {
	dice := rand.New(rand.NewPCG(random.Uint64(), 0)) // is used under the lock
	call := func(account map[string]int, amount int) func(context.Context, *saga.Call[string]) error {
		return func(_ context.Context, c *saga.Call[string]) error { return l.serve(c, account, amount, dice) }
	}
	add := func(key string, delta int64) func(context.Context, *saga.Call[string]) error {
		return func(_ context.Context, c *saga.Call[string]) error {
			c.Then(client.AddOp(key, delta))
			return nil
		}
	}
	return saga.Saga[string]{
		Name: "order",
		Compensatable: []saga.Step[string]{
			{Name: "reserve", Do: add(soldKey, 1), Undo: add(soldKey, -1)},
			{Name: "pay", Do: call(l.paid, 1), Undo: call(l.paid, -1)},
		},
		Pivot: saga.Step[string]{Name: "ship", Do: func(_ context.Context, c *saga.Call[string]) error {
			if n, _ := strconv.Atoi(c.ID); n%4 == 0 {
				return saga.Refused(errors.New("no such street"))
			}
			c.Then(client.AddOp("parcel "+c.ID, 1))
			return nil
		}},
		Retriable: []saga.Step[string]{{Name: "mail", Do: call(l.mails, 1)}},
	}
}

// serve is the partner. Some of his answers are lost, and some come when another worker has the saga.
func (l *SagaLedger) serve(c *saga.Call[string], account map[string]int, amount int, dice *rand.Rand) error {
	l.mu.Lock()
	late, lost := time.Duration(0), dice.IntN(10) == 0
	if dice.IntN(20) == 0 {
		late = time.Duration(dice.Int64N(int64(2 * sagaLease)))
	}
	early := dice.IntN(2) == 0
	l.mu.Unlock()
	if !early {
		time.Sleep(late)
	}
	l.mu.Lock()
	if l.done[c.Key] {
		l.repeats++
	} else {
		l.done[c.Key] = true
		account[c.ID] += amount
	}
	l.mu.Unlock()
	if early {
		time.Sleep(late)
	}
	if lost {
		return errors.New("no answer")
	}
	return nil
}

// Start starts a saga, again and again until it is surely there.
func (l *SagaLedger) Start(cl *client.Client, random *rand.Rand) {
	time.Sleep(time.Duration(random.IntN(200)) * time.Millisecond) // else workers could not keep up
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	id := strconv.FormatInt(l.next.Add(1), 10)
	for ctx.Err() == nil {
		if _, err := l.orders(random).Start(ctx, cl, id, ""); !Failed(l.t, err) {
			l.mu.Lock()
			l.started = append(l.started, id)
			l.mu.Unlock()
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

const sagaLease = 500 * time.Millisecond

// Work does steps of sagas for a while. What it has in work then is left to others.
func (l *SagaLedger) Work(cl *client.Client, random *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(random.Int64N(int64(4*time.Second))))
	defer cancel()
	err := l.orders(random).Work(ctx, cl, queue.Options{
		Workers: 1 + random.IntN(4), Lease: sagaLease, Grace: time.Millisecond, Pause: func(int) time.Duration { return 10 * time.Millisecond },
	})
	Failed(l.t, err)
}

// Undo turns a saga round, if that is still possible.
func (l *SagaLedger) Undo(cl *client.Client, random *rand.Rand) {
	time.Sleep(time.Duration(random.IntN(1000)) * time.Millisecond)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	err := saga.Correct(ctx, cl, "order", strconv.FormatInt(1+random.Int64N(1+l.next.Load()), 10), saga.Undo, "ann", "the customer has called")
	Failed(l.t, err, client.ErrNotFound, client.ErrBusy, client.ErrConditionNotMet, op.ErrConflict, queue.ErrLost)
}

// Finish lets workers do what is left, and looks at all sagas: each has ended whole or undone, and no effect has happened twice.
func (l *SagaLedger) Finish(cl *client.Client) (sagas int) {
	l.t.Helper()
	ctx := l.t.Context()
	ended := l.drain(ctx, cl)
	for _, id := range l.started {
		if _, found := ended[id]; !found {
			l.t.Errorf("the saga %s is gone", id)
		}
	}
	whole := 0
	for id, status := range ended {
		want := 0
		if status == "done" {
			want = 1
			whole++
		}
		parcel, err := cl.Exists(ctx, "parcel "+id)
		if err != nil || l.paid[id] != want || l.mails[id] != want || parcel != (want == 1) {
			l.t.Errorf("the saga %s is %s: paid %d times, %d mails, a parcel: %v, %v", id, status, l.paid[id], l.mails[id], parcel, err)
		}
	}
	if sold, err := cl.Get(ctx, soldKey); err != nil || string(sold.Bytes) != fmt.Sprint(whole) {
		l.t.Errorf("%d sagas are done, and %s pieces are sold, %v", whole, sold.Bytes, err)
	}
	l.t.Logf("%d sagas, %d of them undone, %d calls of the partner repeated", len(ended), len(ended)-whole, l.repeats)
	if whole < 10 || whole == len(ended) || l.repeats == 0 {
		l.t.Error("that proves little")
	}
	return len(ended)
}

// drain returns how each saga has ended, by its id. A soak can leave many. It fails if none ends for two minutes.
func (l *SagaLedger) drain(ctx context.Context, cl *client.Client) map[string]string {
	l.t.Helper()
	random := rand.New(rand.NewPCG(1, 1))
	for known, since := -1, time.Now(); ; {
		l.Work(cl, random)
		ended, left := map[string]string{}, 0
		var open saga.Running
		for s, err := range saga.List(ctx, cl, "order") {
			if err != nil {
				l.t.Fatal(err)
			}
			switch status := s.Status(); status {
			case "done", "undone":
				ended[s.ID] = status
			case "stuck": // too many attempts have failed
				_ = saga.Correct(ctx, cl, "order", s.ID, saga.Retry, "ann", "") // else the next round does it
				left, open = left+1, s
			default:
				left, open = left+1, s
			}
		}
		if known < 0 {
			l.t.Logf("%d sagas are open after the faults", left)
		}
		switch {
		case left == 0:
			return ended
		case len(ended) > known:
			known, since = len(ended), time.Now()
		case time.Since(since) > 2*time.Minute:
			l.t.Fatalf("%d sagas do not end, for example %+v", left, open)
		}
	}
}
