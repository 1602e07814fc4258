package batch

import (
	"errors"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

func TestBatchesAreBoundedInBytes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		for range maxInFlight {
			addSlow(b, new(answers))
		}
		large := commandOf(op.Set{Key: []byte("k"), Value: make([]byte, entryBytes/2+1)})
		for range 3 {
			b.Add(large, nil, new(answers))
		}
		for range maxInFlight {
			r.finish(nil)
		}
		synctest.Wait()
		for i, f := range r.inFlight() {
			if f.entry.Len() != 1 {
				t.Errorf("entry %d has %d operations, want 1", i, f.entry.Len())
			}
		}
	})
}

func TestBatchesAreBoundedInOperations(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		if err := b.Hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		addMany(b, entryOps+1)
		b.Release()
		wantSizes(t, "at once", r, entryOps, 1)
	})
}

// TestLargeEntriesFlyAlone: Raft writes all that it is given at once.
func TestLargeEntriesFlyAlone(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		replies := new(answers)
		large := commandOf(op.Set{Key: []byte("k"), Value: make([]byte, maxInFlightBytes)})
		for _, raw := range [][]byte{oneDelete, large, large, oneDelete, oneDelete} {
			b.Add(raw, nil, replies)
			synctest.Wait()
		}
		for i, want := range []int{1, 1, 1, 2} { // operations of the entries, of which one flies at a time
			inFlight := r.inFlight()
			if len(inFlight) != 1 || inFlight[0].entry.Len() != want {
				t.Fatalf("step %d: %d entries in flight, the first of %d operations; want one of %d", i, len(inFlight), inFlight[0].entry.Len(), want)
			}
			r.finish(nil)
			synctest.Wait()
		}
		if got := replies.all(); len(got) != 5 {
			t.Errorf("%d replies, want 5", len(got))
		}
	})
}

func TestWritesUnderWayTakeNoGoroutines(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		before := runtime.NumGoroutine()
		if err := b.Hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		addMany(b, 1000)
		b.Release()
		wantSizes(t, "at once", r, 1000)
		addMany(b, 1000) // that wait
		synctest.Wait()
		if more := runtime.NumGoroutine() - before; more > 10 {
			t.Errorf("2000 writes take %d goroutines, want no more than that of the entry", more)
		}
	})
}

func TestQueueIsBounded(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, _ := startBatcher(t, startFlusher(t))
		if err := b.Hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		replies := new(answers)
		for range queueOps {
			b.Add(oneDelete, nil, replies)
		}
		if n := len(replies.all()); n != 0 {
			t.Fatalf("%d replies before the queue is full", n)
		}
		b.Add(oneDelete, nil, replies)
		got := replies.all()
		if len(got) != 1 || !errors.Is(got[0].Err, op.ErrUnavailable) {
			t.Fatalf("the operation over the bound got %+v, want unavailable", got)
		}
		b.Release()
	})
}

// wantOverloaded fails unless an operation is refused with the words that name the limit.
func wantOverloaded(t *testing.T, b *Batcher, raw []byte, limit int) {
	t.Helper()
	replies := new(answers)
	b.Add(raw, nil, replies)
	got := replies.all()
	if len(got) != 1 || !errors.Is(got[0].Err, op.ErrUnavailable) ||
		!strings.Contains(got[0].Err.Message, "overloaded") || !strings.Contains(got[0].Err.Message, strconv.Itoa(limit)) {
		t.Errorf("an operation over the bound got %+v, want overloaded and the limit of %d", got, limit)
	}
}

func TestQueueIsBoundedInBytes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, _ := startBatcher(t, startFlusher(t))
		if err := b.Hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		replies := new(answers)
		large := commandOf(op.Set{Key: []byte("k"), Value: make([]byte, 1<<20)})
		for range queueBytes / len(large) {
			b.Add(large, nil, replies)
		}
		if n := len(replies.all()); n != 0 {
			t.Fatalf("%d replies before the queue is full", n)
		}
		wantOverloaded(t, b, large, queueBytes)
		b.Release()
	})
}

// TestQueuesOfANodeAreBoundedTogether: what leaves a queue, in whatever way, makes room.
func TestQueuesOfANodeAreBoundedTogether(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startFlusher(t)
		f.Reserve(nodeBytes - len(oneDelete)) // what waits in other groups
		for way, leave := range map[string]func(b *Batcher, r *fakeReplica){
			"proposed": func(b *Batcher, r *fakeReplica) { b.Release(); synctest.Wait(); r.finish(nil) },
			"given up": func(b *Batcher, _ *fakeReplica) { time.Sleep(consensus.WriteTimeout); synctest.Wait() },
			"refused":  func(b *Batcher, _ *fakeReplica) { b.Close() },
		} {
			waits, r := startBatcher(t, f)
			other, _ := startBatcher(t, f)
			if err := waits.Hold(t.Context()); err != nil {
				t.Fatal(err)
			}
			waits.Add(oneDelete, nil, new(answers))
			wantOverloaded(t, other, oneDelete, nodeBytes)
			leave(waits, r)
			if n := f.bytes.Load(); n != nodeBytes-int64(len(oneDelete)) {
				t.Errorf("%s: %d bytes wait, want %d", way, n, nodeBytes-len(oneDelete))
			}
		}
	})
}
