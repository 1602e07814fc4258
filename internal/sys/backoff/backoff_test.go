package backoff

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestPausesDoubleUpToTheLongest(t *testing.T) {
	t.Parallel()
	b := Backoff{Min: 5 * time.Millisecond, Max: 250 * time.Millisecond}
	for try, longest := range map[int]time.Duration{0: 5, 1: 10, 2: 20, 5: 160, 6: 250, 31: 250, 1 << 40: 250} {
		longest *= time.Millisecond
		most := time.Duration(0)
		for range 1000 {
			most = max(most, b.After(try))
		}
		if most > longest || most < longest*9/10 {
			t.Errorf("pause %d: %v at most, want nearly %v", try, most, longest)
		}
	}
}

func TestAPauseEndsWithItsContext(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		start := time.Now()
		if err := (Backoff{1 << 62, 1 << 62}).Pause(ctx, 99); !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Second {
			t.Errorf("%v after %v, want the context's error after 1 s", err, time.Since(start))
		}
	})
}
