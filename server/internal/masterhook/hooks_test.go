package masterhook

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// recorder is a target that takes some time, and then returns an error.
type recorder struct {
	takes time.Duration
	err   error

	mu    sync.Mutex
	calls []Change
	saved string
}

func (r *recorder) String() string { return "recorder" }

func (r *recorder) Call(ctx context.Context, c Change) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	r.mu.Lock()
	r.calls = append(r.calls, c)
	r.mu.Unlock()
	select {
	case <-ctx.Done():
	case <-time.After(r.takes):
	}
	return r.err
}

func (r *recorder) save(address string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.saved = address
	return nil
}

// masters returns the new masters of the calls so far.
func (r *recorder) masters() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var all []string
	for _, c := range r.calls {
		all = append(all, c.ToIP)
	}
	return strings.Join(all, " ")
}

func start(t *testing.T, r *recorder, last string, names ...string) *Hooks {
	h := New(Config{Node: "b", Names: names, Targets: []Target{r}, Last: last, Save: r.save, Logger: slog.New(slog.DiscardHandler)})
	t.Cleanup(h.Close)
	return h
}

func TestEachNameGetsEachChangeOnce(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := new(recorder)
		h := start(t, r, "", "cache", "jobs")
		h.NoteMaster("a", "a:1", 1)
		h.NoteMaster("b", "[::1]:2", 2)
		h.NoteMaster("a", "a:1", 1) // a late view
		h.NoteMaster("b", "[::1]:2", 3)
		h.NoteMaster("c", "c:3", 4)
		h.Shutdown(t.Context())
		slices.SortStableFunc(r.calls, func(a, b Change) int { return strings.Compare(a.Name, b.Name) })
		want := "[{cache leader start a 1 ::1 2} {cache observer start ::1 2 c 3} {jobs leader start a 1 ::1 2} {jobs observer start ::1 2 c 3}]"
		if got := fmt.Sprint(r.calls); got != want || r.saved != "c:3" {
			t.Errorf("got %s, and %s is saved; want %s", got, r.saved, want)
		}
	})
}

func TestAChangeWhileTheNodeWasDownIsReported(t *testing.T) {
	for last, want := range map[string]string{"": "", "c:1": "", "a:1": "c"} {
		r := new(recorder)
		h := start(t, r, last, "cache")
		h.NoteMaster("c", "c:1", 1)
		h.Shutdown(t.Context())
		if got := r.masters(); got != want {
			t.Errorf("after %q: got calls for %q, want %q", last, got, want)
		}
	}
}

func TestRetriesAreBounded(t *testing.T) {
	failure := errors.New("it has failed")
	for err, want := range map[error]int{nil: 1, failure: maxAttempts, FinalError{failure}: 1} {
		bubble.Test(t, func(t *testing.T) {
			r := &recorder{err: err}
			h := start(t, r, "a:1", "cache")
			h.NoteMaster("b", "b:1", 1)
			time.Sleep(24 * time.Hour)
			_, unfinished := h.Pending()
			if got := strings.Count(r.masters(), "b"); got != want || unfinished != 0 {
				t.Errorf("%#v: %d attempts, and %d calls are left; want %d and none", err, got, unfinished, want)
			}
		})
	}
}

func TestAnOldChangeIsNeverRepeatedAfterANewOne(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := &recorder{err: errors.New("it has failed")}
		h := start(t, r, "a:1", "cache")
		h.NoteMaster("b", "b:1", 1)
		time.Sleep(2 * time.Second)
		if running, unfinished := h.Pending(); running != 0 || unfinished != 1 {
			t.Errorf("%d calls run, and %d are unfinished; want 0 and 1", running, unfinished)
		}
		h.NoteMaster("c", "c:1", 2)
		time.Sleep(time.Hour)
		if got, want := r.masters(), "b b"+strings.Repeat(" c", maxAttempts); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestASlowTargetMissesOldChangesButNotTheLast(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := &recorder{takes: time.Minute}
		h := start(t, r, "a:1", "cache")
		for i := range uint64(100) {
			h.NoteMaster("other", fmt.Sprint("m", i, ":1"), i)
			time.Sleep(time.Millisecond)
		}
		if running, unfinished := h.Pending(); running != 1 || unfinished != maxQueued+1 {
			t.Errorf("%d calls run, and %d are unfinished; want 1 and %d", running, unfinished, maxQueued+1)
		}
		time.Sleep(time.Hour)
		if got := r.masters(); !strings.HasPrefix(got, "m0 m84 m85 ") || !strings.HasSuffix(got, " m99") {
			t.Errorf("got %q, want the first change and the last %d", got, maxQueued)
		}
	})
}

func TestAShutdownEndsCallsAtItsDeadline(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		h := start(t, &recorder{takes: time.Hour}, "a:1", "cache")
		h.NoteMaster("b", "b:1", 1)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		begin := time.Now()
		h.Shutdown(ctx)
		if took := time.Since(begin); took != 10*time.Second {
			t.Errorf("it took %v, want 10s", took)
		}
		h.NoteMaster("c", "c:1", 2) // the watcher may still run
	})
}
