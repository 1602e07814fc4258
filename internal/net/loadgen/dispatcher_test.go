package loadgen

import (
	"context"
	"sync/atomic"
	"testing"
	"time"
)

// countingStore counts the callers that have sent a request.
type countingStore struct {
	slowStore
	active *atomic.Int64
	used   bool
}

func (s countingStore) Caller(int) Caller { return &s }

func (s *countingStore) Do(ctx context.Context, batch []Request) {
	if !s.used {
		s.used = true
		s.active.Add(1)
	}
	s.slowStore.Do(ctx, batch)
}

func TestOpenLoopUsesOnlyTheCallersThatItNeeds(t *testing.T) {
	t.Parallel()
	store := &countingStore{slowStore: answering(2500 * time.Microsecond), active: new(atomic.Int64)}
	run(t, Load{Store: store, Callers: 500, Rate: 1000, Backlog: 1000, Duration: time.Second}, func(r Result, err error) {
		if err != nil || r.OK != 1000 || r.Unsent != 0 || r.Max > 2.51 {
			t.Errorf("%d answered, %d unsent, longest %v ms, err %v; want all 1000 in 2.5 ms each", r.OK, r.Unsent, r.Max, err)
		}
		if got := store.active.Load(); got != 3 {
			t.Errorf("%d callers sent requests, want 3", got)
		}
	})
}
