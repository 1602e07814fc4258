package stream

import (
	"bytes"
	"net"
	"runtime"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/memory/budget"
)

// TestOutboxIsAQueue: whatever is added in whatever way comes out in order, what it holds is
// charged, and in the end nothing is.
func TestOutboxIsAQueue(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		account := budget.New(1 << 40).Open(nil)
		box := Outbox{Memory: budget.Part{Account: account}, Pieces: new(Pieces)}
		var want, got, taken []byte
		next := byte(0)
		message := func() []byte {
			next++
			return bytes.Repeat([]byte{next}, rapid.SampledFrom([]int{0, 1, 100, smallBuffer, pieceSize - 1, pieceSize, 3 * pieceSize}).Draw(t, "size"))
		}
		take := func() int {
			taken = box.Take(taken[:0])
			got = append(got, taken...)
			return len(taken)
		}
		t.Repeat(map[string]func(*rapid.T){
			"lend": func(t *rapid.T) {
				m := message()
				want = append(want, m...)
				box.Return(append(box.Borrow(rapid.SampledFrom([]int{0, len(m)}).Draw(t, "hint")), m...))
			},
			"add": func(*rapid.T) {
				m := message()
				want = append(want, m...)
				box.Add(m)
			},
			"take": func(*rapid.T) { take() },
			"": func(t *rapid.T) {
				if waits := len(want) - len(got) + len(taken); box.Size() != waits {
					t.Fatalf("%d bytes wait or are written, want %d", box.Size(), waits)
				}
				if n := int64(box.Returnable()); box.Size() > 0 && n < account.Held() {
					t.Fatalf("%d of %d charged bytes become free", n, account.Held())
				}
				if held := account.Held(); held < int64(box.Size())/budget.Step*budget.Step || held > int64(2*box.Size()+2*pieceSize) {
					t.Fatalf("%d bytes are charged for %d", held, box.Size())
				}
			},
		})
		for take() > 0 {
		}
		if !bytes.Equal(got, want) {
			t.Fatalf("%d bytes came out that are not the %d that were added", len(got), len(want))
		}
		if held := account.Held(); held > 2*smallBuffer {
			t.Fatalf("an empty outbox keeps %d bytes", held)
		}
		if n := box.Returnable(); n != 0 {
			t.Fatalf("an empty outbox promises to return %d bytes", n)
		}
	})
}

// TestWhatThePeerHasConfirmedIsKnown, so that a slow reader is told from one that is gone.
func TestWhatThePeerHasConfirmedIsKnown(t *testing.T) {
	t.Parallel()
	near, _ := connect(t)
	before := acknowledged(near)
	if _, err := near.Write(make([]byte, 1000)); err != nil {
		t.Fatal(err)
	}
	for begun := time.Now(); runtime.GOOS == "linux" && acknowledged(near) < before+1000; {
		if time.Since(begun) > time.Minute {
			t.Fatalf("%d bytes are confirmed, want 1000 more than %d", acknowledged(near), before)
		}
	}
	pipe, end := net.Pipe()
	defer end.Close()
	defer pipe.Close()
	if n := acknowledged(pipe); n != 0 {
		t.Errorf("a pipe has confirmed %d bytes", n)
	}
}

// TestHungUp: an end that has sent something, or may still, is there.
func TestHungUp(t *testing.T) {
	t.Parallel()
	near, far := sockets(t)
	if near.HungUp() {
		t.Error("a new connection is taken to be closed")
	}
	if _, err := far.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	far.Close()
	if b := make([]byte, 1); direct {
		if _, err := near.Read(b); err != nil || b[0] != 'x' {
			t.Fatalf("HungUp has taken a byte: %q, %v", b, err)
		}
	}
	for begun := time.Now(); direct && !near.HungUp(); {
		if time.Since(begun) > time.Minute {
			t.Fatal("the other end is closed, and HungUp does not tell")
		}
	}
}

// TestMessagesAreChargedWhileTheyArrive, and no longer.
func TestMessagesAreChargedWhileTheyArrive(t *testing.T) {
	t.Parallel()
	account := budget.New(1 << 40).Open(nil)
	r := Reader{Src: bytes.NewReader(make([]byte, 10*LongStep)), Arm: func(bool) error { return nil }, Memory: budget.Part{Account: account}}
	r.Begin()
	if _, err := r.Take(20 * LongStep); err == nil {
		t.Fatal("more came than there is")
	}
	if held := account.Held(); held < 10*LongStep || held > 21*LongStep {
		t.Errorf("half a message of %d bytes is charged %d", 10*LongStep, held)
	}
	if r.Begin(); account.Held() != 0 {
		t.Errorf("%d bytes are charged between two messages", account.Held())
	}
}
