package queue

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

// asked is a cluster that doubles numbers, a second after it was asked. It refuses requests with a 13.
type asked struct {
	mu    sync.Mutex
	sizes []int
	fail  error
}

func (a *asked) send(ctx context.Context, all []int) ([]int, error) {
	a.mu.Lock()
	a.sizes = append(a.sizes, len(all))
	err := a.fail
	a.mu.Unlock()
	select {
	case <-time.After(time.Second):
	case <-ctx.Done():
		return nil, client.ErrUnknownOutcome
	}
	if slices.Contains(all, 13) {
		return nil, op.ErrQueueFull
	}
	doubled := make([]int, len(all))
	for i, n := range all {
		doubled[i] = 2 * n
	}
	return doubled, err
}

// call asks for the numbers from first to last at the same time, in their order, and returns the errors.
func call(ctx context.Context, t *testing.T, j *joint[int, int], first, last int) map[int]error {
	var mu sync.Mutex
	var all sync.WaitGroup
	errs := map[int]error{}
	for n := first; n <= last; n++ {
		all.Go(func() {
			got, err := j.do(ctx, n)
			if err == nil && got != 2*n {
				t.Errorf("the answer to %d is %d", n, got)
			}
			mu.Lock()
			defer mu.Unlock()
			errs[n] = err
		})
		time.Sleep(time.Microsecond)
	}
	all.Wait()
	return errs
}

// TestCallsAtTheSameTimeAreSentTogether, and each gets its own answer. Whoever is refused does no harm to the others.
func TestCallsAtTheSameTimeAreSentTogether(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		a := &asked{}
		j := &joint[int, int]{send: a.send}
		for n, err := range call(t.Context(), t, j, 100, 303) {
			if err != nil {
				t.Errorf("%d: %v", n, err)
			}
		}
		if want := []int{1, 1, 1, 1, maxParts, 200 - maxParts}; !slices.Equal(a.sizes, want) {
			t.Errorf("requests with %d parts, want %d", a.sizes, want)
		}
		a.sizes = nil
		for n, err := range call(t.Context(), t, j, 1, 20) {
			if errors.Is(err, op.ErrQueueFull) != (n == 13) || n != 13 && err != nil {
				t.Errorf("%d: %v", n, err)
			}
		}
		a.fail = client.ErrUnavailable
		for n, err := range call(t.Context(), t, j, 21, 30) {
			if !errors.Is(err, client.ErrUnavailable) {
				t.Errorf("%d: %v, want %v", n, err, client.ErrUnavailable)
			}
		}
		synctest.Wait()
		if j.sent != 0 || len(j.waiting) != 0 {
			t.Errorf("%d requests are on their way, and %d calls wait", j.sent, len(j.waiting))
		}
	})
}

// TestACallEndsWithItsContext: what was not sent by then did not happen. The calls that were sent with it get their answers.
func TestACallEndsWithItsContext(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		j := &joint[int, int]{send: (&asked{}).send}
		for after, want := range map[time.Duration]error{time.Second / 2: client.ErrUnavailable, 3 * time.Second / 2: client.ErrUnknownOutcome} {
			var others sync.WaitGroup
			others.Go(func() {
				for n, err := range call(t.Context(), t, j, 1, 8) {
					if err != nil {
						t.Errorf("%d: %v", n, err)
					}
				}
			})
			time.Sleep(time.Millisecond)
			ctx, cancel := context.WithTimeout(t.Context(), after)
			if _, err := j.do(ctx, 9); !errors.Is(err, want) || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("after %v: %v, want %v", after, err, want)
			}
			cancel()
			others.Wait()
		}
	})
}
