package budget

import (
	"errors"
	"fmt"
	"maps"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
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

const mib = 1 << 20

func (e *ends) want(t *testing.T, when string, names ...string) {
	t.Helper()
	if got := slices.Sorted(maps.Keys(e.all())); !slices.Equal(got, names) {
		t.Fatalf("%s: ended %v, want %v", when, e.all(), names)
	}
}

func TestUnreservedMemoryEndsOnlyItsLargestHolder(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := New(100 * mib)
		ends := ends{why: map[string]string{}}
		large := ends.open(b, "large")
		other := ends.open(b, "other")
		idle := ends.open(b, "idle")
		idle.Add(Allowance)
		large.Add(61 * mib)
		other.Add(50 * mib)
		ends.want(t, "within the margin")
		if !other.Crowded() || idle.Crowded() {
			t.Errorf("crowded: %v with much memory, and %v with little", other.Crowded(), idle.Crowded())
		}
		other.Add(10 * mib)
		ends.want(t, "beyond the margin", "large")
		time.Sleep(2 * StallTime)
		ends.want(t, "while that memory is on its way back", "large")
		time.AfterFunc(time.Second, large.Close)
		other.AwaitRoom()
		if got := b.Used(); got != 60*mib+Allowance {
			t.Errorf("the next request begins while %d bytes are used", got)
		}
		other.Close()
		other.Close()
		b.Open(nil).Add(200 * mib)
		time.Sleep(2 * StallTime)
		ends.want(t, "beside the node's own memory", "large")
	})
}

func TestSharedMemoryCountsOnce(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := New(10 * mib)
		ends := ends{why: map[string]string{}}
		message := &Shared{Size: 8 * mib}
		var subscribers []*Account
		for i := range 30 {
			subscribers = append(subscribers, ends.open(b, fmt.Sprint(i)))
			subscribers[i].Pin(message)
		}
		if b.Used() != 8*mib {
			t.Errorf("%d bytes are used, want those of one message", b.Used())
		}
		next := ask(b.Open(nil), 8*mib)
		for _, a := range subscribers[2:] {
			a.Unpin(message)
		}
		time.Sleep(2 * StallTime)
		ends.want(t, "after all others have read it", "0", "1")
		subscribers[0].Unpin(message)
		next.want(t, "while one still holds the message", waits)
		subscribers[1].Unpin(message)
		next.want(t, "after that", granted)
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

// TestGarbageIsCollectedBeforeMoreIsTaken: clients that take and return large pieces of memory one after the
// other leave no more garbage than the budget allows.
func TestGarbageIsCollectedBeforeMoreIsTaken(t *testing.T) {
	t.Parallel()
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
		if err := a.Await(mib); err != nil {
			t.Fatal(err)
		}
		a.Add(mib)
		a.Add(-mib)
	}
	if got := collections(); got != before {
		t.Fatalf("%d collections for 9 MiB of garbage, want none: nobody else needs that memory", got-before)
	}
	if err := a.Await(2 * mib); err != nil || b.littered() {
		t.Errorf("Await did not make room: %v", err)
	}
	if got := collections(); got != before+1 {
		t.Errorf("%d collections, want 1", got-before)
	}
}

// TestAProcessOverItsLimitReturnsMemory before a client takes more, if clients are the reason. It changes the limit, so it runs alone.
func TestAProcessOverItsLimitReturnsMemory(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1))
	b := New(10 * mib)
	b.Garbage = 250
	a := b.Open(nil)
	b.Litter(mib) // shows the collection. At this limit, the runtime may begin it first, and not count it as forced
	for _, want := range []int64{mib, 0} {
		a.Add(3 * mib)
		if err := a.Await(mib); err != nil {
			t.Fatal(err)
		}
		if got := b.returned.Load(); got != want {
			t.Errorf("%d bytes are held: %d bytes of garbage are left, want %d", a.Held(), got, want)
		}
	}
}

func TestAUserWaitsWithinItsOwnLimit(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		all := New(1000 * mib)
		user := New(100 * mib)
		user.Whose = "the clients of user shop"
		first := all.Open(nil)
		second := all.Open(nil)
		first.Add(60 * mib) // before the login, and counted all the same
		if err := errors.Join(first.Join(user), second.Join(user)); err != nil {
			t.Fatal(err)
		}
		if err := second.Await(101 * mib); !IsFinal(err) || !strings.Contains(err.Error(), "user shop") {
			t.Errorf("more than the user's limit: %v", err)
		}
		next := ask(second, 50*mib)
		next.want(t, "beside the user's other connection", waits)
		ask(all.Open(nil), 400*mib).want(t, "another user", granted)
		if err := first.Join(nil); err != nil {
			t.Fatal(err)
		}
		next.want(t, "after the logout", granted)
		second.Close()
		first.Close()
		if err := first.Join(user); err != nil || user.Used() != 0 || all.Used() != 400*mib {
			t.Errorf("%v; closed accounts leave %d bytes for the user, and %d for all", err, user.Used(), all.Used())
		}
	})
}

// Meanwhile it would keep the memory that others are taking.
func TestAClosingConnectionDoesNotWaitForTheCollector(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		b := New(100 * mib)
		b.Garbage = mib
		b.collection = make(chan struct{}) // it runs for long
		b.Litter(200 * mib)
		a := b.Open(nil)
		next := ask(a, mib)
		next.want(t, "during the collection", waits)
		a.Interrupt()
		next.want(t, "after the interruption", granted)
	})
}
