package pipeline

import (
	"log/slog"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestStuckWritesDoNotBlockOthers(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l := NewLimiter(slog.Default(), time.Second, time.Second)
		for i, tc := range []struct {
			weight int
			wait   time.Duration
		}{{1 << 20, 0}, {1 << 20, 0}, {1, 0}, {smallWeight, 0}, {1000, ticketTime}} {
			begun := time.Now()
			admitted, err := l.admit(t.Context(), tc.weight)
			if err != nil || time.Since(begun) != tc.wait {
				t.Errorf("write %d: %v after %v, want it admitted after %v", i, err, time.Since(begun), tc.wait)
			}
			defer admitted.release()
		}
	})
}
