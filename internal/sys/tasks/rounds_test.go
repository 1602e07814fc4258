package tasks

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestNewcomersWaitForTheNextRound(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var got [][]int
		r := NewRounds(func(_ context.Context, waiting []int) {
			time.Sleep(time.Second)
			got = append(got, waiting)
		})
		r.Add(1)
		time.Sleep(time.Millisecond)
		for i := range 3 {
			r.Add(2 + i)
		}
		time.Sleep(3 * time.Second)
		r.Add(5)
		r.Close()
		if want := [][]int{{1}, {2, 3, 4}, {5}}; !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("rounds %v, want %v", got, want)
		}
	})
}

func TestNewcomersGatherBeforeARound(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var got [][]int
		r := NewRounds(func(_ context.Context, waiting []int) { got = append(got, waiting) })
		r.Collect = time.Second
		for i := range 4 {
			r.Add(i)
			time.Sleep(400 * time.Millisecond)
		}
		time.Sleep(time.Second)
		r.Close()
		if want := [][]int{{0, 1, 2}, {3}}; !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("rounds %v, want %v", got, want)
		}
	})
}

func TestClosedRoundsAnswerWhoWaitsAndTakeNobody(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var answered atomic.Int64
		r := NewRounds(func(ctx context.Context, waiting []int) {
			<-ctx.Done()
			answered.Add(int64(len(waiting)))
		})
		r.Add(1)
		synctest.Wait()
		r.Add(2)
		r.Close()
		if n := answered.Load(); n != 2 {
			t.Errorf("%d were answered, want 2", n)
		}
		if r.Add(3) {
			t.Error("somebody was taken after close")
		}
		r.Close()
	})
}

func TestRoundsAreBounded(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		r := NewRounds(func(ctx context.Context, _ []int) { <-ctx.Done() })
		defer r.Close()
		r.Add(0)
		synctest.Wait()
		for i := range maxWaiting {
			if !r.Add(i) {
				t.Fatalf("refused with %d waiting", i)
			}
		}
		if r.Add(0) {
			t.Errorf("taken with %d waiting", maxWaiting)
		}
	})
}
