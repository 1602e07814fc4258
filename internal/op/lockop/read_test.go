package lockop

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// TestAnEndedLeaseIsNotAskedForAllTheTime: after an election it may last a while, and each who watches the holder would ask 1000 times a
// second.
func TestAnEndedLeaseIsNotAskedForAllTheTime(t *testing.T) {
	t.Parallel()
	for ttl, want := range map[int64]int64{0: 0, 1: leastLook, 1000: 1000} {
		if _, most, waits := (Holder{Known: 7}).Awaits(op.XXHash, &op.Result{Found: true, Version: 7, TTL: ttl}); most != want || !waits {
			t.Errorf("a lease that lasts %d ms is looked at after %d ms, %v; want %d", ttl, most, waits, want)
		}
	}
}
