package tasks

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestTasksEndBeforeCloseReturns(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var ts Group
		var ended atomic.Int32
		for i := range 3 {
			ts.Start(func() { time.Sleep(time.Duration(i) * time.Second); ended.Add(1) })
			synctest.Wait()
		}
		if err := ts.Close(t.Context()); err != nil || ended.Load() != 3 {
			t.Errorf("closed with %d of 3 ended, %v", ended.Load(), err)
		}
		if ts.Start(func() { t.Error("a task started after close") }) {
			t.Error("start after close reports true")
		}
		if err := ts.Close(t.Context()); err != nil {
			t.Errorf("closed again: %v", err)
		}
	})
}

func TestClosingTasksWaitsAsLongAsToldTo(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var ts Group
		ts.Start(func() { time.Sleep(time.Minute) })
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := ts.Close(short); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("close with a task that lasts: %v, want a deadline", err)
		}
		if err := ts.Close(t.Context()); err != nil {
			t.Errorf("close with time enough: %v", err)
		}
	})
}

func TestAwaitGivesUpWhileTheTaskGoesOn(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var ts Group
		slow := func() int { time.Sleep(time.Minute); return 7 }
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := Await(short, &ts, slow); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want a deadline", err)
		}
		if got, err := Await(t.Context(), &ts, slow); got != 7 || err != nil {
			t.Errorf("got %d, %v; want 7", got, err)
		}
		if err := ts.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := Await(t.Context(), &ts, slow); !errors.Is(err, ErrClosed) {
			t.Errorf("after close: %v, want %v", err, ErrClosed)
		}
	})
}

func TestTasksAreBounded(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts := Group{Max: 2}
		for i := range 5 {
			if started, want := ts.Start(func() { time.Sleep(time.Second) }), i < 2; started != want {
				t.Errorf("task %d started: %v, want %v", i, started, want)
			}
		}
		time.Sleep(2 * time.Second)
		if !ts.Start(func() {}) {
			t.Error("no task starts after others have ended")
		}
		if err := ts.Close(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
