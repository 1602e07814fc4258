package suite

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"
)

// Timeout bounds every wait for something that must happen. It is long, so that a
// busy machine fails no test; a test that passes never waits it out.
const Timeout = 60 * time.Second

// Eventually returns once probe returns nil, and fails the test if it never does.
func Eventually(t *testing.T, what string, probe func() error) {
	t.Helper()
	deadline := time.After(Timeout)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		err := probe()
		if err == nil {
			return
		}
		select {
		case <-deadline:
			t.Fatalf("not within %v: %s: %v", Timeout, what, err)
		case <-t.Context().Done():
			t.Fatalf("%s: %v", what, t.Context().Err())
		case <-tick.C:
		}
	}
}

// Sleep returns nil after d, or an error once ctx has ended.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// AwaitCalls returns after some more calls.
func AwaitCalls(t *testing.T, calls *atomic.Int64) {
	t.Helper()
	until := calls.Load() + 500
	Eventually(t, "clients go on", func() error {
		if t.Failed() {
			t.FailNow()
		}
		if n := calls.Load(); n < until {
			return fmt.Errorf("%d calls, want %d", n, until)
		}
		return nil
	})
}

// ComesTrue reports whether done returns true within the timeout.
func ComesTrue(timeout time.Duration, done func() bool) bool {
	for end := time.Now().Add(timeout); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if done() {
			return true
		}
	}
	return false
}
