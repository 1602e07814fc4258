package client_test

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/op"
)

// TestCallsUnderWayTakeNoGoroutines, in the client or in its node, but those of their callers.
func TestCallsUnderWayTakeNoGoroutines(t *testing.T) {
	short.Skip(t)
	const calls, constant = 1000, 100
	key := func(i int) string { return fmt.Sprintf("k%d", i) }
	arrived := make(chan struct{}, calls)
	c := startScript(t, func(op.Request, op.Replier) { arrived <- struct{}{} }) // it never answers
	ctx, cancel := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	defer callers.Wait()
	defer cancel()
	before := runtime.NumGoroutine()
	for i := range calls {
		callers.Go(func() {
			if i%2 == 0 {
				_, _ = c.Get(ctx, key(i))
			} else {
				_, _ = c.Set(ctx, key(i), nil)
			}
		})
	}
	for range calls {
		<-arrived
	}
	if more := runtime.NumGoroutine() - before - calls; more > constant {
		t.Errorf("%d calls under way take %d goroutines besides their callers', want %d at most", calls, more, constant)
	}
}
