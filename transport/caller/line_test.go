package caller

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

// TestWithoutALeaderOneCallAsks: a hundred writes wait for a group that elects its leader for 10 s. They ask it hardly more often
// than one would. All are done as soon as there is a leader.
func TestWithoutALeaderOneCallAsks(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		begun, asked := time.Now(), atomic.Int64{}
		leads := func() bool { return time.Since(begun) >= 10*time.Second }
		s.answer = func(context.Context, string, *op.Request) (op.Result, error) {
			if leads() {
				return op.Result{Found: true, Index: 1}, nil
			}
			asked.Add(1)
			return op.Fail(&op.Error{Kind: op.KindWrongNode, Message: "nobody leads"}), nil
		}
		c := s.caller(t, Config{RequestTimeout: time.Minute})
		var wg sync.WaitGroup
		for i := range 100 {
			wg.Go(func() {
				ctx := t.Context()
				if i%10 == 0 { // those who give up let the others go on
					var cancel context.CancelFunc
					ctx, cancel = context.WithTimeout(ctx, time.Duration(i)*50*time.Millisecond)
					defer cancel()
				}
				if err := set(ctx, c); err != nil && (i%10 != 0 || !errors.Is(err, op.ErrUnavailable)) {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		if took := time.Since(begun); took > 10*time.Second+c.cfg.Backoff.Max {
			t.Errorf("the last write was done after %v", took)
		}
		// Each asks the three nodes a few times in the first 100 ms, and then every 2 s. Without the line, they would ask 24,000 times.
		if most := int64(5000); asked.Load() > most {
			t.Errorf("%d attempts while nobody led, want %d at most", asked.Load(), most)
		}
	})
}
