package batch

import (
	"math"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// sizes returns how many operations each entry in flight has.
func sizes(r *fakeReplica) (ops []int) {
	for _, f := range r.inFlight() {
		ops = append(ops, f.entry.Len())
	}
	return ops
}

func wantSizes(t *testing.T, what string, r *fakeReplica, want ...int) {
	t.Helper()
	synctest.Wait()
	got := sizes(r)
	if len(got) != len(want) {
		t.Fatalf("%s: entries of %v operations are in flight, want %v", what, got, want)
	}
	for i := range want {
		if got[i] != want[i] {
			t.Fatalf("%s: entries of %v operations are in flight, want %v", what, got, want)
		}
	}
}

func addMany(b *Batcher, n int) {
	for range n {
		b.Add(oneDelete, nil, new(answers))
	}
}

func TestGroupsProposeAtOneInstant(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startFlusher(t)
		a, ofA := startBatcher(t, f)
		b, ofB := startBatcher(t, f)
		addMany(a, 1)
		wantSizes(t, "at first", ofA, 1)
		addMany(a, 2)
		addMany(b, 3)
		wantSizes(t, "while a group commit is in flight", ofB)
		ofA.finish(nil)
		wantSizes(t, "after it, in one group", ofA, 2)
		wantSizes(t, "after it, in the other", ofB, 3)
	})
}

func TestASlowGroupHoldsUpTheOthersForItsPatienceOnly(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startFlusher(t)
		slow, ofSlow := startBatcher(t, f)
		quick, ofQuick := startBatcher(t, f)
		addMany(slow, 1)
		wantSizes(t, "the slow group", ofSlow, 1)
		addMany(quick, 1)
		wantSizes(t, "behind the slow group", ofQuick)
		time.Sleep(commitTimeout)
		for range 3 {
			wantSizes(t, "after the group commit's patience", ofQuick, 1)
			ofQuick.finish(nil)
			addMany(quick, 1)
		}
		wantSizes(t, "the slow group all the while", ofSlow, 1)
	})
}

func TestAGroupCommitWaitsForThoseThatTheLastOneAnswered(t *testing.T) {
	for name, tc := range map[string]struct {
		last, come int // operations of the last group commit, and that come soon after it
		waits      time.Duration
	}{
		"most come":         {last: 100, come: 75, waits: 0},
		"few come":          {last: 100, come: 1, waits: gatherFor},
		"the last was tiny": {last: gatherLeast - 1, come: 1, waits: 0},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				b, r := startBatcher(t, startFlusher(t))
				addMany(b, 1)
				synctest.Wait()
				addMany(b, tc.last)
				r.finish(nil)
				wantSizes(t, "the last group commit", r, tc.last)
				r.finish(nil)
				synctest.Wait()

				start := time.Now()
				addMany(b, tc.come)
				for synctest.Wait(); len(r.inFlight()) == 0; synctest.Wait() {
					time.Sleep(gatherFor / 10)
				}
				wantSizes(t, "the next group commit", r, tc.come)
				if waited := time.Since(start); waited != tc.waits {
					t.Errorf("it waited %v, want %v", waited, tc.waits)
				}
			})
		})
	}
}

// TestTheFlusherWaitsLongerOnlyIfThatFillsTheCommit: the last one had 100 operations.
func TestTheFlusherWaitsLongerOnlyIfThatFillsTheCommit(t *testing.T) {
	for name, tc := range map[string]struct {
		periods []int // how many operations come in each
		want    int
	}{
		"they keep coming":     {[]int{20, 20, 20, 20, 20}, 80},
		"they come too slowly": {[]int{15, 15, 15}, 15},
		"they stop coming":     {[]int{30, 1, 30}, 31},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				b, r := startBatcher(t, startFlusher(t))
				addMany(b, 1)
				synctest.Wait()
				addMany(b, 100)
				r.finish(nil)
				wantSizes(t, "the last group commit", r, 100)
				r.finish(nil)
				synctest.Wait()
				addMany(b, 1) // begins the wait
				time.Sleep(gatherFor / 2)
				for _, come := range tc.periods {
					addMany(b, come)
					time.Sleep(gatherFor)
				}
				wantSizes(t, "the next group commit", r, 1+tc.want)
			})
		})
	}
}

// TestOperationsThatMayNotGoLeaveTheFlusherAsleep: synctest.Wait would not return if it
// looked again and again.
func TestOperationsThatMayNotGoLeaveTheFlusherAsleep(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startFlusher(t)
		held, ofHeld := startBatcher(t, f)
		other, ofOther := startBatcher(t, f)
		if err := held.Hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		addMany(held, 100)
		synctest.Wait()
		for range 3 {
			addMany(other, 1)
			wantSizes(t, "beside a held group", ofOther, 1)
			ofOther.finish(nil)
		}
		held.Release()
		wantSizes(t, "once released", ofHeld, 100)
	})
}

// TestAWriteDuringAnEmptyGroupCommitDoesNotWait for the next one, which may never come.
func TestAWriteDuringAnEmptyGroupCommitDoesNotWait(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startFlusher(t)
		a, ofA := startBatcher(t, f)
		b, _ := startBatcher(t, f)
		for range 20 {
			b.mu.Lock()
			f.queued() // as for a write that times out before it is proposed
			for f.goal.Load() != math.MaxInt64 {
				runtime.Gosched()
			}
			for range 100 { // the flusher may not have got past the first group when the write comes
				runtime.Gosched()
			}
			addMany(a, 1)
			f.taken(1, 0)
			b.mu.Unlock()
			wantSizes(t, "after an empty group commit", ofA, 1)
			ofA.finish(nil)
			synctest.Wait()
		}
	})
}

func TestTheFlusherForgetsAClosedGroup(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startFlusher(t)
		gone, _ := startBatcher(t, f)
		if err := gone.Hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		addMany(gone, 100)
		gone.Close()
		if n := f.waiting.Load(); n != 0 || len(f.all()) != 0 {
			t.Errorf("%d operations of %d groups wait, want none of none", n, len(f.all()))
		}
	})
}
