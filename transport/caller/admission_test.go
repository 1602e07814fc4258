package caller

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestOverloadIsRefusedAtOnceAndTheRestIsServed(t *testing.T) {
	t.Parallel()
	const step, perWrite, timeout = 10 * time.Millisecond, 320 * time.Millisecond, 2500 * time.Millisecond
	const capacity = int(maxWrites * step / perWrite) // per step
	for name, tc := range map[string]struct{ steps, perStep, leastServed, leastRefused int }{
		"twice the rate":    {steps: 250, perStep: 2 * capacity, leastServed: 250 * capacity, leastRefused: 50 * capacity},
		"a burst that fits": {steps: 1, perStep: 5 * maxWrites, leastServed: 5 * maxWrites},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				q := newWriteQueue()
				var served, refused, late atomic.Int64
				var writes sync.WaitGroup
				write := func() {
					switch begun := time.Now(); {
					case q.enter(t.Context(), begun.Add(timeout)) == nil:
						time.Sleep(perWrite)
						q.leave()
						served.Add(1)
					case time.Since(begun) == 0:
						refused.Add(1)
					default:
						late.Add(1)
					}
				}
				for range tc.steps {
					for range tc.perStep {
						writes.Go(write)
					}
					time.Sleep(step)
				}
				writes.Wait()
				if served.Load() < int64(tc.leastServed) || refused.Load() < int64(tc.leastRefused) || late.Load() > 0 {
					t.Errorf("%d served, %d refused at once, %d later; want %+v, and none later", served.Load(), refused.Load(), late.Load(), tc)
				}
			})
		})
	}
}
