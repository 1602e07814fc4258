package admission

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// service does 100 pieces of work per second, ten at a time.
type service struct {
	queue                 *Queue
	served, refused, late atomic.Int64
}

func newService() *service { return &service{queue: NewQueue(100, time.Second, 5*time.Second)} }

func (s *service) do(t *testing.T) {
	switch begun := time.Now(); {
	case s.queue.Enter(t.Context(), 10):
		time.Sleep(100 * time.Millisecond)
		s.queue.Leave(10)
		s.served.Add(1)
	case time.Since(begun) == 0:
		s.refused.Add(1)
	default:
		s.late.Add(1)
	}
}

func TestTwiceTheRateIsHalfServedAndHalfRefusedAtOnce(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newService()
		var calls sync.WaitGroup
		for range 4000 {
			calls.Go(func() { s.do(t) })
			time.Sleep(5 * time.Millisecond)
		}
		calls.Wait()
		if n := s.served.Load(); n < 2000 || n > 2200 || s.late.Load() > 0 {
			t.Errorf("%d served, %d refused at once, %d later", n, s.refused.Load(), s.late.Load())
		}
	})
}

func TestABurstWaitsUpToTheLimit(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newService()
		var calls sync.WaitGroup
		for range 1000 {
			calls.Go(func() { s.do(t) })
		}
		calls.Wait()
		if n := s.served.Load(); n < 500 || n > 510 || s.refused.Load() > 0 {
			t.Errorf("%d served, %d refused at once, %d later", n, s.refused.Load(), s.late.Load())
		}
	})
}

func TestRetryLoopsAreSlowedDown(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newService()
		var clients sync.WaitGroup
		for range 300 {
			clients.Go(func() {
				for range 50 {
					s.do(t)
				}
			})
		}
		clients.Wait()
		if n := s.refused.Load(); n == 0 || n > refusalRatio*s.served.Load() {
			t.Errorf("%d served, %d refused at once", s.served.Load(), n)
		}
	})
}

func TestAnEstimateAloneRefusesNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newService()
		var calls sync.WaitGroup
		for range 300 {
			calls.Go(func() { s.do(t) })
			time.Sleep(3 * time.Millisecond)
		}
		if calls.Wait(); s.served.Load() != 300 {
			t.Errorf("%d of 300 served", s.served.Load())
		}
	})
}
