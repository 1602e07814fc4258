package stream

import (
	"bytes"
	"io"
	"net"
	"sync"
	"testing"
	"time"
)

// flushedConn returns the client's end of a TCP connection, and a function that sends to it through f.
func flushedConn(t *testing.T, l net.Listener, f *Flusher) (net.Conn, func([]byte)) {
	far, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	near, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	var writer sync.WaitGroup
	box := Outbox{Pieces: new(Pieces)}
	w := NewBurstWriter(NewSocket(near), time.Hour, func(spare []byte) ([]byte, bool) {
		mu.Lock()
		defer mu.Unlock()
		return box.Take(spare), t.Context().Err() == nil
	})
	writer.Go(func() { _ = w.Run() })
	t.Cleanup(func() { far.Close(); near.Close(); w.Signal(); writer.Wait() })
	return far, func(b []byte) {
		mu.Lock()
		defer mu.Unlock()
		box.Add(b)
		f.Add(w)
	}
}

func TestFlusherServesAllBesideClientsThatDoNotRead(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var f Flusher
	_, send := flushedConn(t, l, &f)
	send(make([]byte, 32<<20))
	var clients sync.WaitGroup
	for range 2 * flushShare {
		far, send := flushedConn(t, l, &f)
		clients.Go(func() {
			var want []byte
			for i, size := range []int{1, 100, 2 * pieceSize, 7, 2 * smallBuffer, 1} {
				message := bytes.Repeat([]byte{byte(i)}, size)
				want = append(want, message...)
				send(message)
			}
			got := make([]byte, len(want))
			_ = far.SetReadDeadline(time.Now().Add(time.Minute))
			if n, err := io.ReadFull(far, got); !bytes.Equal(got, want) {
				t.Errorf("got %d of %d bytes, or not in their order: %v", n, len(want), err)
			}
		})
	}
	clients.Wait()
}
