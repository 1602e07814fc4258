package budget

import (
	"maps"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/bubble"
)

// ends notes why accounts were ended, by their names.
type ends struct {
	mu  sync.Mutex
	why map[string]string
}

func (e *ends) open(b *Budget, name string) *Account {
	return b.Open(func(reason string) {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.why[name] = reason
	})
}

// all returns them once no account is being ended.
func (e *ends) all() map[string]string {
	synctest.Wait()
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.why)
}

func TestTheLargestHolderIsEnded(t *testing.T) {
	t.Parallel()
	bubble.Test(t, endTheLargest)
}

func endTheLargest(t *testing.T) {
	b, ends := New(100), ends{why: map[string]string{}}
	small, large, other := ends.open(b, "small"), ends.open(b, "large"), ends.open(b, "other")
	large.Add(60)
	other.Add(30)
	small.Add(10)
	if ended := ends.all(); len(ended) != 0 {
		t.Fatalf("ended %v with the budget just used up", ended)
	}
	small.Add(1)
	if ended := ends.all(); len(ended) != 1 || !strings.Contains(ended["large"], "60 bytes") {
		t.Fatalf("ended %v; want large, told of its 60 bytes", ended)
	}
	small.Add(59) // what large still holds is on its way back
	if ended := ends.all(); len(ended) != 1 {
		t.Fatalf("ended %v; the others fit without large", ended)
	}
	small.Add(1)
	if ended := ends.all(); len(ended) != 2 || ended["small"] == "" {
		t.Fatalf("ended %v; want small too, which holds most now", ended)
	}
	large.Close()
	large.Close()
	small.Close()
	if got := b.Used(); got != 30 {
		t.Errorf("%d bytes are used after the others have closed, want 30", got)
	}
}

func TestAnAccountWithoutEndCountsAndStays(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b, ends := New(100), ends{why: map[string]string{}}
		b.Open(nil).Add(90)
		ends.open(b, "client").Add(11)
		if ended := ends.all(); len(ended) != 1 {
			t.Errorf("ended %v; want the client", ended)
		}
	})
}

func TestNoBudgetIsNoLimit(t *testing.T) {
	t.Parallel()
	a := (*Budget)(nil).Open(func(string) { t.Error("ended") })
	a.Add(1 << 60)
	a.Close()
}

func TestPartsChargeWholeSteps(t *testing.T) {
	t.Parallel()
	b := New(1 << 30)
	a := b.Open(nil)
	p, q := Part{Account: a}, Part{Account: a}
	for _, tc := range []struct{ p, q, want int }{
		{Step - 1, 0, 0}, {Step, 0, Step}, {2*Step + 5, Step, 3 * Step}, {100, Step, Step}, {0, 0, 0},
	} {
		p.Set(tc.p)
		q.Set(tc.q)
		if got := a.Held(); got != int64(tc.want) {
			t.Errorf("parts of %d and %d bytes are charged %d, want %d", tc.p, tc.q, got, tc.want)
		}
	}
}

// TestManyConnectionsAtOnce: whatever they do at the same time, nothing is left charged.
func TestManyConnectionsAtOnce(t *testing.T) {
	t.Parallel()
	b := New(1000)
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for range 500 {
				a := b.Open(func(string) {})
				for range 50 {
					a.Add(10)
				}
				a.Add(-100)
				a.Close()
			}
		})
	}
	wg.Wait()
	if got := b.Used(); got != 0 {
		t.Errorf("%d bytes are charged to nobody", got)
	}
}

func TestAwaitReturnsWhenEndedConnectionsHaveLetGo(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := New(100)
		var large *Account
		large = b.Open(func(string) {
			if large.Await() {
				t.Error("the ended account awaits room")
			}
			time.Sleep(time.Second)
			large.Close()
		})
		large.Add(90)
		small := b.Open(func(string) { t.Error("ended") })
		start := time.Now()
		small.Add(20)
		if !small.Await() || time.Since(start) != time.Second || b.Used() != 20 {
			t.Errorf("%d bytes are used after %v", b.Used(), time.Since(start))
		}
	})
}

func TestAwaitEnds(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := New(100)
		b.Open(nil).Add(200) // stays
		start := time.Now()
		if a := b.Open(func(string) {}); !a.Await() || time.Since(start) != maxAwait {
			t.Errorf("it took %v, want %v", time.Since(start), maxAwait)
		}
	})
}

// TestGarbageIsCollectedBeforeMoreIsTaken: clients that take and return large pieces of memory one after the
// other leave no more garbage than the budget allows.
func TestGarbageIsCollectedBeforeMoreIsTaken(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	b := New(8 * mib)
	b.Garbage = 2 * mib
	a := b.Open(nil)
	collections := func() uint32 {
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.NumForcedGC
	}
	before := collections()
	for range 9 {
		a.Add(mib)
		if !a.Await() {
			t.Fatal("ended")
		}
		a.Add(-mib)
	}
	if got := collections(); got != before {
		t.Fatalf("%d collections for 9 MiB of garbage, want none: nobody else needs that memory", got-before)
	}
	a.Add(2 * mib)
	if a.Fits() || !a.Await() || !a.Fits() {
		t.Error("Await did not make room")
	}
	if got := collections(); got != before+1 {
		t.Errorf("%d collections, want 1", got-before)
	}
}

// TestAProcessOverItsLimitReturnsMemory before a client takes more, if clients are the reason. It changes the limit, so it runs alone.
func TestAProcessOverItsLimitReturnsMemory(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1))
	b := New(1000)
	b.Garbage = 250
	a := b.Open(nil)
	for _, want := range []uint32{0, 1} {
		a.Add(400)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		a.Await()
		if runtime.ReadMemStats(&after); after.NumForcedGC-before.NumForcedGC != want {
			t.Errorf("%d bytes are held: %d collections, want %d", a.Held(), after.NumForcedGC-before.NumForcedGC, want)
		}
	}
}

// TestAccountAlsoCountsForItsUser, who has a limit of his own.
func TestAccountAlsoCountsForItsUser(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		all, user, ends := New(1000), New(0), ends{why: map[string]string{}}
		user.Whose = "the clients of user shop"
		user.SetLimits(100, 0)
		other, large, small := ends.open(all, "other"), ends.open(all, "large"), ends.open(all, "small")
		other.Add(500)
		large.Add(60) // before the login, and counted all the same
		for _, a := range []*Account{large, small} {
			if err := a.Join(user); err != nil {
				t.Fatal(err)
			}
		}
		small.Add(40)
		if ended := ends.all(); len(ended) != 0 {
			t.Fatalf("ended %v with the limit just reached", ended)
		}
		small.Add(1)
		if ended := ends.all(); len(ended) != 1 || !strings.Contains(ended["large"], "the clients of user shop hold more than the 100 bytes") {
			t.Fatalf("ended %v, want large", ended)
		}
		large.Close()
		if err := small.Join(nil); err != nil || user.Used() != 0 || all.Used() != 541 {
			t.Errorf("%v; the user has %d bytes, want 0, and all have %d, want 541", err, user.Used(), all.Used())
		}
		small.Close()
		if err := small.Join(user); err != nil || user.Used() != 0 {
			t.Errorf("a closed account counts: %v, %d bytes", err, user.Used())
		}
	})
}

// TestAnEndedConnectionDoesNotWaitForTheCollector: meanwhile it would keep the memory that others are taking.
func TestAnEndedConnectionDoesNotWaitForTheCollector(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := New(100)
		b.Garbage, b.collection = 10, make(chan struct{}) // it runs for long
		b.returned.Store(100)
		large, start := b.Open(func(string) {}), time.Now()
		large.Add(90)
		time.AfterFunc(time.Second, func() { b.Open(nil).Add(20) })
		if large.Await() || time.Since(start) != time.Second {
			t.Errorf("it has waited for %v, want it refused after 1s", time.Since(start))
		}
	})
}

func TestMemoryThatIsBeingReturnedEndsNobodyElse(t *testing.T) {
	t.Parallel()
	b := New(100)
	large, small := b.Open(func(string) {}), b.Open(func(string) {})
	large.Add(90)
	small.Add(20)
	large.held.Store(0) // as in the middle of Close
	small.Add(20)
	if !large.Ended() || small.Ended() {
		t.Errorf("ended: large %v, small %v; want only the large one", large.Ended(), small.Ended())
	}
}
