package reads

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/bubble"
	"github.com/ringraft/ringraft/op"
)

func keysOf(from, to int) [][]byte {
	var keys [][]byte
	for i := from; i < to; i++ {
		keys = append(keys, fmt.Appendf(nil, "k%d", i))
	}
	return keys
}

func addAll(q *touches, keys [][]byte) {
	for _, key := range keys {
		q.add(key)
	}
}

func TestTouchesAreOnceEachAndCheckedAgain(t *testing.T) {
	t.Parallel()
	young := "k3"
	q := newTouches(func(key []byte) bool { return string(key) != young }, func() {})
	addAll(q, keysOf(0, 5))
	addAll(q, keysOf(0, 5))
	if got := q.take(1); len(got) != 4 {
		t.Errorf("took %q, want k0, k1, k2 and k4", got)
	}
	if got := q.take(1); len(got) != 0 {
		t.Errorf("took %q again", got)
	}
	addAll(q, keysOf(0, 1))
	if got := q.take(1); len(got) != 1 {
		t.Errorf("a key taken before cannot be added again: %q", got)
	}
}

func TestAnEntryCarriesBoundedTouches(t *testing.T) {
	t.Parallel()
	q := newTouches(func([]byte) bool { return true }, func() {})
	addAll(q, keysOf(0, touchQueue+10))
	for _, tc := range []struct{ ops, want int }{{1, touchesPerEntry}, {200, 200}, {5000, op.MaxKeys}} {
		if got := len(q.take(tc.ops)); got != tc.want {
			t.Errorf("an entry of %d operations carries %d touches, want %d", tc.ops, got, tc.want)
		}
	}
	left := 0
	for n := len(q.take(op.MaxKeys)); n > 0; n = len(q.take(op.MaxKeys)) {
		left += n
	}
	if want := touchQueue - touchesPerEntry - 200 - op.MaxKeys; left != want {
		t.Errorf("%d touches were kept, want %d", left, want)
	}
}

func TestLongKeysDoNotSwellAnEntry(t *testing.T) {
	t.Parallel()
	q := newTouches(func([]byte) bool { return true }, func() {})
	var long [][]byte
	for i := range 200 {
		long = append(long, fmt.Appendf(nil, "%0*d", op.MaxKey, i))
	}
	addAll(q, append(long, make([]byte, 2*op.MaxLongKey+1)))
	left := 0
	for taken := q.take(op.MaxKeys); len(taken) > 0; taken = q.take(op.MaxKeys) {
		if n := len(taken) * op.MaxKey; n > touchBytes {
			t.Errorf("an entry carries %d bytes of touches, the bound is %d", n, touchBytes)
		}
		left += len(taken)
	}
	if left != 200 {
		t.Errorf("%d touches were taken, want 200: the key that cannot be left out", left)
	}
}

func TestTouchesOfAFollowerLeaveTogether(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var q *touches
		var sent atomic.Int32
		q = newTouches(nil, func() { sent.Store(int32(len(q.next(maxTouches)))) })
		want := func(what string, keys int) {
			t.Helper()
			synctest.Wait()
			if n := int(sent.Load()); n != keys {
				t.Errorf("%s, %d touches left together, want %d", what, n, keys)
			}
		}
		addAll(q, keysOf(0, 3))
		want("at once", 0)
		time.Sleep(touchDelay)
		want("after the delay", 3)
		addAll(q, keysOf(3, 7))
		time.Sleep(time.Second)
		want("before the leader has answered", 3)
		q.finishSend()
		addAll(q, keysOf(7, 8))
		time.Sleep(touchDelay)
		want("after its answer", 5)
	})
}

// TestFullQueueOfTouchesIsStillSent: it fills while the group has no leader.
func TestFullQueueOfTouchesIsStillSent(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var tries atomic.Int32
		q := newTouches(nil, func() { tries.Add(1) })
		for range 2 {
			addAll(q, keysOf(0, touchQueue+1))
			time.Sleep(2 * touchDelay)
			q.finishSend()
		}
		if got := tries.Load(); got != 2 {
			t.Errorf("%d tries to send, want 2", got)
		}
	})
}
