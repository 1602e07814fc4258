package budget

import (
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// holdDiscardable charges n bytes, of which a review can take back all but the kept ones.
func holdDiscardable(a *Account, n, kept int) {
	var mu sync.Mutex
	var part Discardable
	mu.Lock()
	defer mu.Unlock()
	part = a.NewDiscardable(func() {
		mu.Lock()
		defer mu.Unlock()
		part.Set(kept)
	})
	part.Set(n)
}

func TestDiscardableMemoryGoesBeforeConnectionsAndRecords(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := withRoom(48*mib, Room{Evictable: 300 * mib})
		ends := ends{why: map[string]string{}}
		small := ends.open(b, "small")
		medium := ends.open(b, "medium")
		large := ends.open(b, "large")
		want := func(when string, held [3]int64) {
			t.Helper()
			time.Sleep(2 * StallTime)
			ends.want(t, when)
			got := [3]int64{small.Held() / mib, medium.Held() / mib, large.Held() / mib}
			if got != held || b.room().Spare != 0 {
				t.Errorf("%s: %v MiB are held, want %v; %d bytes were evicted", when, got, held, b.room().Spare)
			}
		}
		holdDiscardable(small, 5*mib, 0)
		holdDiscardable(medium, 20*mib, 0)
		want("within the limit", [3]int64{5, 20, 0})
		holdDiscardable(large, 40*mib, 0)
		want("beyond the limit", [3]int64{5, 20, 0})
		writer := b.Open(nil)
		ask(writer, 40*mib).want(t, "a large request", granted)
		want("for that request", [3]int64{5, 0, 0})
	})
}

func TestMemoryThatIsNotDiscardedStillClosesItsConnection(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := New(48 * mib)
		ends := ends{why: map[string]string{}}
		hoarder := ends.open(b, "hoarder")
		defer hoarder.Close()
		holdDiscardable(hoarder, 80*mib, 70*mib)
		time.Sleep(3 * reviewPeriod)
		ends.want(t, "at once", "hoarder")
	})
}
