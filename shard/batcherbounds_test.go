package shard

import (
	"errors"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/bubble"
	"github.com/ringraft/ringraft/op"
)

func TestBatchesAreBoundedInBytes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		for range maxInFlight {
			addSlow(b, new(answers))
		}
		large := commandOf(op.Set{Key: []byte("k"), Value: make([]byte, entryBytes/2+1)})
		for range 3 {
			b.add(large, nil, new(answers))
		}
		for range maxInFlight {
			r.finish(nil)
		}
		synctest.Wait()
		for i, f := range r.flying() {
			if f.entry.Len() != 1 {
				t.Errorf("entry %d has %d operations, want 1", i, f.entry.Len())
			}
		}
	})
}

func TestBatchesAreBoundedInOperations(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, r := startBatcher(t, startFlusher(t))
		if err := b.hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		addMany(b, entryOps+1)
		b.release()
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
			b.add(raw, nil, replies)
			synctest.Wait()
		}
		for i, want := range []int{1, 1, 1, 2} { // operations of the entries, of which one flies at a time
			flying := r.flying()
			if len(flying) != 1 || flying[0].entry.Len() != want {
				t.Fatalf("step %d: %d entries in flight, the first of %d operations; want one of %d", i, len(flying), flying[0].entry.Len(), want)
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
		if err := b.hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		addMany(b, 1000)
		b.release()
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
		if err := b.hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		replies := new(answers)
		for range queueOps {
			b.add(oneDelete, nil, replies)
		}
		if n := len(replies.all()); n != 0 {
			t.Fatalf("%d replies before the queue is full", n)
		}
		b.add(oneDelete, nil, replies)
		got := replies.all()
		if len(got) != 1 || !errors.Is(got[0].Err, op.ErrUnavailable) {
			t.Fatalf("the operation over the bound got %+v, want unavailable", got)
		}
		b.release()
	})
}

// wantOverloaded fails unless an operation is refused with the words that name the limit.
func wantOverloaded(t *testing.T, b *batcher, raw []byte, limit int) {
	t.Helper()
	replies := new(answers)
	b.add(raw, nil, replies)
	got := replies.all()
	if len(got) != 1 || !errors.Is(got[0].Err, op.ErrUnavailable) ||
		!strings.Contains(got[0].Err.Message, "overloaded") || !strings.Contains(got[0].Err.Message, strconv.Itoa(limit)) {
		t.Errorf("an operation over the bound got %+v, want overloaded and the limit of %d", got, limit)
	}
}

func TestQueueIsBoundedInBytes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, _ := startBatcher(t, startFlusher(t))
		if err := b.hold(t.Context()); err != nil {
			t.Fatal(err)
		}
		replies := new(answers)
		large := commandOf(op.Set{Key: []byte("k"), Value: make([]byte, 1<<20)})
		for range queueBytes / len(large) {
			b.add(large, nil, replies)
		}
		if n := len(replies.all()); n != 0 {
			t.Fatalf("%d replies before the queue is full", n)
		}
		wantOverloaded(t, b, large, queueBytes)
		b.release()
	})
}

// TestQueuesOfANodeAreBoundedTogether: what leaves a queue, in whatever way, makes room.
func TestQueuesOfANodeAreBoundedTogether(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := startFlusher(t)
		f.reserve(nodeBytes - len(oneDelete)) // what waits in other groups
		for way, leave := range map[string]func(b *batcher, r *fakeReplica){
			"proposed": func(b *batcher, r *fakeReplica) { b.release(); synctest.Wait(); r.finish(nil) },
			"given up": func(b *batcher, _ *fakeReplica) { time.Sleep(writeTimeout); synctest.Wait() },
			"refused":  func(b *batcher, _ *fakeReplica) { b.close() },
		} {
			waits, r := startBatcher(t, f)
			other, _ := startBatcher(t, f)
			if err := waits.hold(t.Context()); err != nil {
				t.Fatal(err)
			}
			waits.add(oneDelete, nil, new(answers))
			wantOverloaded(t, other, oneDelete, nodeBytes)
			leave(waits, r)
			if n := f.bytes.Load(); n != nodeBytes-int64(len(oneDelete)) {
				t.Errorf("%s: %d bytes wait, want %d", way, n, nodeBytes-len(oneDelete))
			}
		}
	})
}
