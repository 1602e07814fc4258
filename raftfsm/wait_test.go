package raftfsm_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func TestWaitReturnsAtItsIndex(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		f := NewFSM()
		var mu sync.Mutex
		through := map[uint64]int{}
		var wg sync.WaitGroup
		for _, index := range []uint64{3, 1, 5, 2, 5, 3, 5} {
			wg.Go(func() {
				if err := f.Wait(t.Context(), index); err != nil {
					t.Errorf("Wait(%d): %v", index, err)
				}
				mu.Lock()
				defer mu.Unlock()
				through[index]++
			})
		}
		for _, step := range []struct{ index, want uint64 }{{1, 1}, {2, 2}, {4, 4}, {5, 7}} {
			f.Apply(CommandLog(step.index, EntryOf(0, nil)))
			synctest.Wait()
			mu.Lock()
			n := 0
			for index, count := range through {
				if index > step.index {
					t.Errorf("Wait(%d) returned at index %d", index, step.index)
				}
				n += count
			}
			mu.Unlock()
			if n != int(step.want) {
				t.Errorf("at index %d %d are through, want %d", step.index, n, step.want)
			}
		}
		wg.Wait()
		if err := f.Wait(t.Context(), 5); err != nil {
			t.Errorf("Wait for an index already applied: %v", err)
		}
	})
}

func TestWaitEndsWithItsContext(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		f := NewFSM()
		var wg sync.WaitGroup
		for i := range 10 {
			wg.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(i)*time.Second)
				defer cancel()
				if err := f.Wait(ctx, uint64(1+i%3)); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("Wait: %v, want %v", err, context.DeadlineExceeded)
				}
			})
		}
		wg.Wait()
		if n := f.NumWaits(); n != 0 {
			t.Errorf("%d waits are left behind", n)
		}
	})
}

func TestWaitEndsWithAHalt(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		f := NewFSM()
		errs := make(chan error, 2)
		for index := range uint64(2) {
			go func() { errs <- f.Wait(t.Context(), 1+index) }()
		}
		synctest.Wait()
		halted := f.Apply(&raft.Log{Index: 1, Type: raft.LogCommand}).(error)
		for range 2 {
			if err := <-errs; err == nil || err.Error() != halted.Error() {
				t.Errorf("Wait: %v, want %v", err, halted)
			}
		}
	})
}

func TestWaitEndsWithARestore(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		source := NewFSM()
		source.Apply(CommandLog(40, EntryOf(0, nil, Set("a", "1"))))
		snapshot := Persist(t, TakeSnapshot(t, source))
		f := NewFSM()
		errs := make(chan error, 1)
		go func() { errs <- f.Wait(t.Context(), 40) }()
		synctest.Wait()
		if err := Restore(f, snapshot); err != nil {
			t.Fatal(err)
		}
		if err := <-errs; err != nil {
			t.Errorf("Wait: %v", err)
		}
		if got := f.Applied(); got != 40 {
			t.Errorf("applied %d, want 40", got)
		}
	})
}
