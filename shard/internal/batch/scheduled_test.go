package batch

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

// TestAScheduledWriteGetsItsDueTime, although the batcher proposes nothing at that time. One write arrives before it, and one after.
func TestAScheduledWriteGetsItsDueTime(t *testing.T) {
	type entry struct {
		time int64
		ops  int
	}
	for late, want := range map[time.Duration][]entry{
		10 * time.Millisecond: {{100, 2}, {110, 1}},
		time.Second:           {{1100, 2}, {1100, 1}},
	} {
		bubble.Test(t, func(t *testing.T) {
			b, r := startBatcher(t, startFlusher(t))
			begun := time.Now()
			b.stamp = func() int64 { return time.Since(begun).Milliseconds() }
			var replies answers
			b.AddAt(100, oneDelete, nil, &replies)
			time.Sleep(99 * time.Millisecond)
			if err := b.Hold(t.Context()); err != nil {
				t.Fatal(err)
			}
			b.Add(oneDelete, nil, &replies)
			time.Sleep(time.Millisecond + late)
			b.Add(oneDelete, nil, &replies)
			b.Release()
			synctest.Wait()
			var got []entry
			for _, p := range r.inFlight() {
				got = append(got, entry{p.entry.Time, p.entry.Len()})
			}
			if !slices.Equal(got, want) {
				t.Errorf("%v late: got %+v, want %+v", late, got, want)
			}
		})
	}
}

func TestHeldWritesAreBoundedAndEndWithTheBatcher(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b, _ := startBatcher(t, startFlusher(t))
		var replies answers
		b.AddAt(2*maxWait, oneDelete, nil, &replies)
		b.AddAt(1000, oneDelete, nil, &replies)
		b.Piggyback(oneDelete, nil, &replies, time.Second)
		if n := len(replies.all()); n != 1 {
			t.Errorf("%d replies, want one for the distant due time", n)
		}
		b.Close()
		got := replies.all()
		if len(got) != 3 || slices.ContainsFunc(got, func(res op.Result) bool { return !res.Err.Is(op.ErrUnavailable) }) {
			t.Errorf("got %+v, want three refusals", got)
		}
		if n := b.Flusher.bytes.Load(); n != 0 {
			t.Errorf("%d bytes are still reserved", n)
		}
	})
}
