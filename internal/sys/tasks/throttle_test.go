package tasks

import (
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"
)

func TestThrottleKeepsItsSpeed(t *testing.T) {
	t.Parallel()
	const perSecond = 100 << 20
	for name, c := range map[string]struct {
		calls, bytes int
		want         time.Duration
	}{
		"a few bytes":       {1, 1 << 20, 0},
		"many short writes": {25_600, 4 << 10, 990 * time.Millisecond},
		"beyond the burst":  {1, 3 * perSecond, 2990 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			var limiter rate.Limiter
			start := time.Now()
			for range c.calls {
				Throttle(t.Context(), &limiter, c.bytes, perSecond)
			}
			if took := time.Since(start).Round(10 * time.Millisecond); took != c.want {
				t.Errorf("%s: took %v, want %v", name, took, c.want)
			}
		})
	}
}
