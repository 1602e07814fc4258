package tasks

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestWorkersRunAllAtOnceAndKeepAFew(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		w := NewWorkers(ctx)
		idleAfter := func(functions int) int32 {
			var all sync.WaitGroup
			all.Add(functions)
			for range functions {
				w.Go(func() { all.Done(); all.Wait() })
			}
			all.Wait()
			synctest.Wait()
			return w.idle.Load()
		}
		if first, again, many := idleAfter(2), idleAfter(2), idleAfter(100); first != 2 || again != 2 || many != maxIdle {
			t.Errorf("%d, %d and %d goroutines are idle; want 2, 2 and %d", first, again, many, maxIdle)
		}
		cancel()
		if idle := idleAfter(3); idle != 0 {
			t.Errorf("%d goroutines outlive the context", idle)
		}
	})
}
