package batch

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

// fakeReplica takes entries and answers them when told.
type fakeReplica struct {
	mu      sync.Mutex
	pending []*fakeProposal
}

type fakeProposal struct {
	entry op.Entry
	then  func(consensus.Result)
}

func (r *fakeReplica) Propose(entry []byte, then func(consensus.Result)) {
	e, err := opcodec.DecodeEntry(entry)
	if err != nil {
		panic(err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending = append(r.pending, &fakeProposal{e, then})
}

func (r *fakeReplica) inFlight() []*fakeProposal {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append([]*fakeProposal(nil), r.pending...)
}

// finish ends the oldest entry; without err, each operation's result is its place.
func (r *fakeReplica) finish(err error) {
	results := make([]op.Result, r.inFlight()[0].entry.Len())
	for i := range results {
		results[i].Number = int64(i)
	}
	r.answer(err, results)
}

// answer ends the oldest entry.
func (r *fakeReplica) answer(err error, response any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f := r.pending[0]
	r.pending = r.pending[1:]
	go f.then(consensus.Result{Index: 1, Answer: response, Err: err})
}

// answers collects replies.
type answers struct {
	mu  sync.Mutex
	got []op.Result
}

func (a *answers) Reply(res op.Result) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.got = append(a.got, res)
}

func (a *answers) all() []op.Result {
	a.mu.Lock()
	defer a.mu.Unlock()
	return append([]op.Result(nil), a.got...)
}

// startFlusher runs a flusher, inside synctest, until the test ends.
func startFlusher(t *testing.T) *Flusher {
	f := NewFlusher()
	ctx, stop := context.WithCancel(context.Background())
	t.Cleanup(stop)
	go f.Run(ctx)
	return f
}

// startBatcher returns a batcher of f, and the Raft that it proposes to.
func startBatcher(t *testing.T, f *Flusher) (*Batcher, *fakeReplica) {
	r := new(fakeReplica)
	b := New(f, r, func() int64 { return 77 }, func(int64, int) [][]byte { return nil }, Failure)
	t.Cleanup(func() {
		for synctest.Wait(); len(r.inFlight()) > 0; synctest.Wait() {
			r.finish(nil)
		}
		b.Close()
	})
	return b, r
}

// addSlow adds an operation for an entry that outlasts its group commit.
func addSlow(b *Batcher, replies *answers) {
	b.Add(oneDelete, nil, replies)
	time.Sleep(commitTimeout)
	synctest.Wait()
}

func commandOf(o op.Write) []byte { return op.AppendCommand(nil, op.Command{Op: o}) }

var oneDelete = commandOf(op.Delete{Key: []byte("k")})

func TestLoneWriterWaitsForNobody(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		start := time.Now()
		b.Add(oneDelete, nil, new(answers))
		synctest.Wait()
		if n := len(r.inFlight()); n != 1 {
			t.Fatalf("%d entries in flight, want 1", n)
		}
		if waited := time.Since(start); waited != 0 {
			t.Errorf("the entry waited %v", waited)
		}
	})
}

func TestNoWriteWaitsForEverForAPlaceInFlight(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		stuck, waiting := new(answers), new(answers)
		for range maxInFlight {
			addSlow(b, stuck)
		}
		time.Sleep(time.Second)
		b.Add(oneDelete, nil, waiting)
		time.Sleep(consensus.WriteTimeout)
		synctest.Wait()
		for _, res := range stuck.all() {
			if !errors.Is(res.Err, op.ErrUnknownOutcome) {
				t.Errorf("an entry in flight: %+v, want it unknown", res)
			}
		}
		if got := waiting.all(); len(got) != 1 || !errors.Is(got[0].Err, op.ErrUnavailable) {
			t.Errorf("a write that was never proposed: %+v, want it unavailable", got)
		}
		r.finish(nil)
		synctest.Wait()
		if n := len(r.inFlight()); n != maxInFlight-1 {
			t.Errorf("%d entries in flight, want %d: nobody waits for the refused write", n, maxInFlight-1)
		}
		next := new(answers)
		b.Add(oneDelete, nil, next)
		for len(r.inFlight()) > 0 {
			r.finish(nil)
			synctest.Wait()
		}
		if got := next.all(); len(got) != 1 || got[0].Err != nil {
			t.Errorf("the next write: %+v, want it done", got)
		}
	})
}

func TestBatchesAreUsedAgain(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		var first *batch
		for _, n := range []int{5, 2, 7, 1} {
			replies := new(answers)
			for range n {
				b.Add(oneDelete, nil, replies)
			}
			synctest.Wait()
			for len(r.inFlight()) > 0 {
				r.finish(nil)
				synctest.Wait()
			}
			got := replies.all()
			if len(got) != n {
				t.Fatalf("%d of %d operations were answered", len(got), n)
			}
			for _, res := range got {
				if res.Err != nil || res.Index != 1 {
					t.Errorf("got %+v, want it done, at index 1", res)
				}
			}
			if first == nil {
				first = b.spares[0]
			}
			if len(b.spares) == 0 || b.spares[0] != first {
				t.Errorf("the next batch is %p, want %p, which was used before", b.spares[0], first)
			}
		}
	})
}

// TestBatchesWhoseTimerHasGoneOffAreNotUsedAgain: it may go off just when the batch is
// proposed. What it does then, it does to that batch.
func TestBatchesWhoseTimerHasGoneOffAreNotUsedAgain(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		if err := b.Hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		replies := new(answers)
		b.Add(oneDelete, nil, replies)
		late := b.queue[0]
		late.late.Stop() // as if it had gone off, and waited for the batcher
		b.Release()
		synctest.Wait()
		b.expire(late)
		r.finish(nil)
		synctest.Wait()
		if len(b.spares) > 0 {
			t.Error("the batch is used again")
		}
		b.expire(late)
		if got := replies.all(); len(got) != 1 || !errors.Is(got[0].Err, op.ErrUnknownOutcome) {
			t.Errorf("got %+v, want the outcome to be unknown, once", got)
		}
	})
}

func TestMemoryOfLargeBatchesIsNotKept(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		b.Add(commandOf(op.Set{Key: []byte("k"), Value: make([]byte, keptBytes)}), nil, new(answers))
		synctest.Wait()
		r.finish(nil)
		synctest.Wait()
		if len(b.spares) > 0 {
			t.Errorf("the memory of %d bytes and more is kept, want no more than %d", keptBytes, keptBytes)
		}
	})
}

func TestOperationsGatherWhileEntriesAreInFlight(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		replies := new(answers)
		for range maxInFlight {
			addSlow(b, replies)
		}
		for range 100 {
			b.Add(oneDelete, nil, replies)
		}
		synctest.Wait()
		if n := len(r.inFlight()); n != maxInFlight {
			t.Fatalf("%d entries in flight, want %d", n, maxInFlight)
		}
		r.finish(nil)
		synctest.Wait()
		inFlight := r.inFlight()
		if n := inFlight[len(inFlight)-1].entry.Len(); n != 100 {
			t.Fatalf("the gathered entry has %d operations, want 100", n)
		}
		for len(r.inFlight()) > 0 {
			r.finish(nil)
			synctest.Wait()
		}
		if got := replies.all(); len(got) != maxInFlight+100 || got[len(got)-1].Number != 99 || got[len(got)-1].Index != 1 {
			t.Errorf("%d replies, the last %+v; want %d, the last one with number 99, from index 1", len(got), got[len(got)-1], maxInFlight+100)
		}
	})
}

func TestOutcomesOfErrors(t *testing.T) {
	for _, tc := range []struct {
		err  error
		want error
	}{
		{consensus.ErrNotLeader, op.ErrUnavailable},
		{consensus.ErrLeadershipLost, op.ErrUnknownOutcome},
		{fmt.Errorf("%w: no space left on device", consensus.ErrUnknown), op.ErrUnknownOutcome},
	} {
		bubble.Test(t, func(t *testing.T) {
			b, r := startBatcher(t, startFlusher(t))
			replies := new(answers)
			b.Add(oneDelete, nil, replies)
			synctest.Wait()
			r.finish(tc.err)
			synctest.Wait()
			if got := replies.all(); len(got) != 1 || !errors.Is(got[0].Err, tc.want) {
				t.Errorf("%v: got %+v, want %v", tc.err, got, tc.want)
			}
		})
	}
}

func TestAnEntryWithoutAnswerIsUnknownAndAnsweredOnce(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		replies := new(answers)
		b.Add(oneDelete, nil, replies)
		time.Sleep(6 * time.Second)
		synctest.Wait()
		if got := replies.all(); len(got) != 1 || !errors.Is(got[0].Err, op.ErrUnknownOutcome) {
			t.Fatalf("got %+v, want unknown", got)
		}
		r.finish(nil)
		synctest.Wait()
		if got := replies.all(); len(got) != 1 {
			t.Errorf("answered %d times", len(got))
		}
	})
}

func TestHoldWaitsForEntriesInFlight(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		b.Add(oneDelete, nil, new(answers))
		synctest.Wait()
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := b.Hold(short); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("hold with an entry in flight: %v, want a deadline", err)
		}
		b.Add(oneDelete, nil, new(answers))
		r.finish(nil)
		if err := b.Hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if n := len(r.inFlight()); n != 0 {
			t.Fatalf("%d entries proposed while held", n)
		}
		b.Release()
		synctest.Wait()
		if n := len(r.inFlight()); n != 1 {
			t.Errorf("%d entries after release, want 1", n)
		}
	})
}

func TestCloseRefusesWhatWasNotProposed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, _ := startBatcher(t, startFlusher(t))
		if err := b.Hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		replies := new(answers)
		b.Add(oneDelete, nil, replies)
		b.Close()
		b.Add(oneDelete, nil, replies)
		for _, res := range replies.all() {
			if !errors.Is(res.Err, op.ErrUnavailable) {
				t.Errorf("got %+v, want unavailable", res)
			}
		}
		if n := len(replies.all()); n != 2 {
			t.Errorf("%d replies, want 2", n)
		}
	})
}

// slowAnswers take a second for each reply.
type slowAnswers struct{ answers }

func (a *slowAnswers) Reply(res op.Result) {
	time.Sleep(time.Second)
	a.answers.Reply(res)
}

func TestCloseWaitsForEntriesInFlightAndTheirAnswers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		replies := new(slowAnswers)
		b.Add(oneDelete, nil, replies)
		synctest.Wait()
		go func() {
			time.Sleep(time.Second)
			r.finish(nil)
		}()
		start := time.Now()
		b.Close()
		if got := replies.all(); len(got) != 1 || got[0].Err != nil || time.Since(start) != 2*time.Second {
			t.Errorf("closed after %v with %+v, want the entry done and answered after 2 s", time.Since(start), got)
		}
	})
}

func TestCloseDoesNotWaitLongerThanAnOutcomeMayTake(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, _ := startBatcher(t, startFlusher(t))
		replies := new(answers)
		b.Add(oneDelete, nil, replies)
		synctest.Wait()
		start := time.Now()
		b.Close()
		if got := replies.all(); len(got) != 1 || !errors.Is(got[0].Err, op.ErrUnknownOutcome) || time.Since(start) != 5*time.Second {
			t.Errorf("closed after %v with %+v, want unknown after 5 s", time.Since(start), got)
		}
	})
}

func TestAnAnswerOfAnotherKindIsUnknown(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		replies := new(answers)
		b.Add(oneDelete, nil, replies)
		synctest.Wait()
		r.answer(nil, nil)
		synctest.Wait()
		if got := replies.all(); len(got) != 1 || !errors.Is(got[0].Err, op.ErrUnknownOutcome) {
			t.Errorf("got %+v, want unknown", got)
		}
	})
}

// TestSlowWritesTellWhereTheirTimeWent, and fast ones say nothing.
func TestSlowWritesTellWhereTheirTimeWent(t *testing.T) {
	for _, tt := range []struct {
		took time.Duration
		want clusterop.Stages
	}{
		{4 * time.Millisecond, clusterop.Stages{}},
		{60 * time.Millisecond, clusterop.Stages{Log: 57_000, Apply: 3000}},
	} {
		bubble.Test(t, func(t *testing.T) {
			b, r := startBatcher(t, startFlusher(t))
			replies := new(answers)
			b.Add(oneDelete, nil, replies)
			synctest.Wait()
			time.Sleep(tt.took)
			r.mu.Lock()
			f := r.pending[0]
			r.pending = nil
			r.mu.Unlock()
			f.then(consensus.Result{Index: 1, Answer: make([]op.Result, 1), Applying: 3 * time.Millisecond})
			if got := clusterop.StagesOf(&replies.all()[0]); got != tt.want {
				t.Errorf("after %v: %+v, want %+v", tt.took, got, tt.want)
			}
		})
	}
}
