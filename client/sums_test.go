package client

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

// slowRecord is the only record of a cluster.
type slowRecord struct {
	*recorder
	takes time.Duration // for each request

	mu        sync.Mutex
	exists    bool
	protected bool
	value     int64
}

func (r *slowRecord) do(ctx context.Context, _ string, req *op.Request) (op.Result, error) {
	select {
	case <-time.After(r.takes):
	case <-r.closed:
		return op.Result{}, op.UnknownOutcome("the connection is closed")
	case <-ctx.Done():
		return op.Result{}, &op.Error{Kind: op.KindUnknown, Cause: ctx.Err()}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch o := req.Op.(type) {
	case op.Set:
		r.exists, r.protected = true, o.Protect
	case op.Add:
		sum := r.value + o.Delta
		if !r.exists || o.Min != nil && sum < *o.Min || o.Max != nil && sum > *o.Max {
			return op.Result{Unmet: true, Found: r.exists, Number: r.value}, nil
		}
		r.value = sum
	}
	return op.Result{Found: r.exists, Number: r.value}, nil
}

func newSlowRecord(t *testing.T, takes time.Duration) (*slowRecord, *Client) {
	r := &slowRecord{recorder: newRecorder(t), takes: takes, exists: true}
	r.answer = r.do
	return r, r.client(t, Config{AttemptTimeout: time.Hour, RequestTimeout: time.Minute})
}

// addTogether has a caller for each number, and returns their errors.
func addTogether(k Counter, numbers []int64) []error {
	errs := make([]error, len(numbers))
	var all sync.WaitGroup
	for i, n := range numbers {
		all.Go(func() { errs[i] = k.Add(context.Background(), n) })
	}
	all.Wait()
	return errs
}

// TestAThousandCallersShareRequests: what they add while a request is under way is the next one. The record that the first one makes is protected.
func TestAThousandCallersShareRequests(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		r, c := newSlowRecord(t, time.Second)
		r.exists = false
		numbers := make([]int64, 1000)
		for i := range numbers {
			numbers[i] = 1
		}
		if err := errors.Join(addTogether(c.Counter("likes"), numbers)...); err != nil || r.value != 1000 || r.sent.Load() > 4 || !r.protected {
			t.Errorf("the value is %d after %d requests, protected: %t, %v", r.value, r.sent.Load(), r.protected, err)
		}
	})
}

// TestOnlyThoseAreRefusedWhoDoNotFit, whatever others add in the same request.
func TestOnlyThoseAreRefusedWhoDoNotFit(t *testing.T) {
	t.Parallel()
	r, c := newSlowRecord(t, 0)
	rapid.Check(t, func(t *rapid.T) {
		stock, least := rapid.Int64Range(0, 200).Draw(t, "stock"), int64(1)
		if rapid.Bool().Draw(t, "both ways") {
			least = -20
		}
		numbers := rapid.SliceOfN(rapid.Int64Range(least, 20), 1, 40).Draw(t, "numbers")
		r.exists, r.value = rapid.Bool().Draw(t, "exists"), 0
		var sum int64
		for i, err := range addTogether(c.Counter("sold", AtLeast(0), AtMost(stock)), numbers) {
			switch n := numbers[i]; {
			case err == nil:
				sum += n
			case !errors.Is(err, ErrConditionNotMet):
				t.Fatal(err)
			case least == 1 && r.value+n <= stock:
				t.Fatalf("%d is refused, and there are %d of %d", n, r.value, stock)
			}
		}
		if sum != r.value || sum < 0 || sum > stock {
			t.Fatalf("callers were told that they have %d; there are %d of %d", sum, r.value, stock)
		}
	})
}

// TestWhoLeavesIsToldTheTruth: before its request was sent, nothing happens. After that, nobody can say.
func TestWhoLeavesIsToldTheTruth(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		r, c := newSlowRecord(t, time.Second)
		var all sync.WaitGroup
		add := func(n int64, patience time.Duration, want ...error) {
			all.Go(func() {
				ctx, cancel := context.WithTimeout(context.Background(), patience)
				defer cancel()
				err := c.Counter("n").Add(ctx, n)
				if len(want) == 0 && err != nil {
					t.Errorf("%d: %v", n, err)
				}
				for _, target := range want {
					if !errors.Is(err, target) {
						t.Errorf("%d: %v, want %v", n, err, target)
					}
				}
			})
			synctest.Wait()
		}
		add(1, time.Minute)
		add(10, 500*time.Millisecond, ErrUnavailable, context.DeadlineExceeded)
		add(100, 1500*time.Millisecond, ErrUnknownOutcome, context.DeadlineExceeded)
		add(1000, time.Minute)
		all.Wait()
		if r.value != 1101 {
			t.Errorf("the value is %d", r.value)
		}
	})
}

// TestNobodyIsRefusedWhileRoomMoves: a read of all parts can miss the room that moves from one to another meanwhile.
func TestNobodyIsRefusedWhileRoomMoves(t *testing.T) {
	t.Parallel()
	r := newRecorder(t)
	moving, reads := true, 0 // only the sum's goroutine asks
	r.answer = func(_ context.Context, _ string, req *op.Request) (op.Result, error) {
		switch o := req.Op.(type) {
		case op.MGet:
			reads++
			moving = reads == 1
			if moving {
				return op.Result{Items: []op.Item{{Found: true, Value: []byte("1"), Version: 3}, {Found: true, Value: []byte("1"), Version: 3}}}, nil
			}
			return op.Result{Items: []op.Item{{Found: true, Value: []byte("0"), Version: 4}, {Found: true, Value: []byte("0"), Version: 4}}}, nil
		case op.Add:
			return op.Result{Found: true, Unmet: moving, Number: 1}, nil
		default:
			t.Errorf("%T is asked", o)
			return op.Result{}, op.Invalid("op", "is unexpected")
		}
	}
	if err := r.client(t, Config{}).Counter("n", AtMost(2), Parts(2)).Add(t.Context(), 1); err != nil {
		t.Errorf("there is room, and the caller is told %v", err)
	}
}

// TestASumOfNobodyAsksNothing: all callers can have left before their sum is sent.
func TestASumOfNobodyAsksNothing(t *testing.T) {
	t.Parallel()
	r, c := newSlowRecord(t, 0)
	left := &addend{size: 1, answer: make(chan error, 1)}
	left.state.Store(addendLeft)
	newSum(way{c.Counter("n", Parts(2)), false}).send(t.Context(), []*addend{left})
	if r.sent.Load() != 0 {
		t.Errorf("%d requests are sent", r.sent.Load())
	}
}

// TestCloseAnswersAllWhoAdd, and leaves nothing behind.
func TestCloseAnswersAllWhoAdd(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		_, c := newSlowRecord(t, time.Second)
		errs := make(chan error, 2)
		for range 2 {
			go func() { errs <- c.Counter("n").Add(context.Background(), 1) }()
			synctest.Wait()
		}
		c.Close()
		for range 2 {
			if err := <-errs; !errors.Is(err, ErrUnknownOutcome) && !errors.Is(err, ErrUnavailable) {
				t.Errorf("a caller is told %v", err)
			}
		}
		if len(c.sums.byWay) != 0 {
			t.Errorf("%d sums are left", len(c.sums.byWay))
		}
	})
}
