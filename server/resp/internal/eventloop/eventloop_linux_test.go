package eventloop

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/internal/net/stream"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// echo sends back what arrives, and "!" when it is woken. It ends its loan behind a dot.
type echo struct {
	loan   Loan
	socket *stream.Socket
	client net.Conn
	recall chan struct{}
	terms  int // that will be renewed
}

func newEcho(t *testing.T, pool *Pool) *echo {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { accepted.Close() })
	e := &echo{socket: stream.NewSocket(accepted), client: client, recall: make(chan struct{})}
	e.loan.Init(pool, e.socket.Raw(), e)
	return e
}

func (e *echo) Serve(readable bool) (keep bool) {
	if !readable {
		e.socket.WriteNow([]byte("!"))
		return true
	}
	buffer := make([]byte, 64)
	n := e.socket.ReadNow(buffer)
	e.socket.WriteNow(buffer[:n])
	return n == 0 || buffer[n-1] != '.'
}

func (e *echo) Prefetch() {}

func (e *echo) Renew() bool {
	e.terms--
	return e.terms >= 0
}

// lend runs the loan. The returned function waits for its end.
func (e *echo) lend(t *testing.T) (await func()) {
	var running sync.WaitGroup
	running.Go(func() {
		expired, err := e.loan.Run(time.Minute, e.recall)
		if expired || err != nil {
			t.Errorf("expired: %v, error: %v", expired, err)
		}
	})
	return running.Wait
}

func (e *echo) send(t *testing.T, text string) {
	t.Helper()
	if _, err := io.WriteString(e.client, text); err != nil {
		t.Fatal(err)
	}
}

func want(t *testing.T, conn net.Conn, text string) {
	t.Helper()
	_ = conn.SetReadDeadline(time.Now().Add(time.Minute)) // if that fails, so does the read
	got := make([]byte, len(text))
	if _, err := io.ReadFull(conn, got); err != nil || string(got) != text {
		t.Fatalf("read %q, %v; want %q", got, err, text)
	}
}

func newTestPool(t *testing.T) *Pool {
	pool := NewPool(1)
	t.Cleanup(pool.Close)
	return pool
}

func TestNoByteIsMissedBetweenLoans(t *testing.T) {
	e := newEcho(t, newTestPool(t))
	for range 3 {
		e.send(t, "before")
		await := e.lend(t)
		want(t, e.client, "before")
		e.loan.Wake()
		want(t, e.client, "!")
		e.send(t, "last.")
		want(t, e.client, "last.")
		await()
		e.send(t, "after")
		want(t, e.socket, "after")
	}
}

func TestALoanEnds(t *testing.T) {
	for name, end := range map[string]func(*echo){
		"by a recall":         func(e *echo) { close(e.recall) },
		"if the peer is gone": func(e *echo) { e.client.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			e := newEcho(t, newTestPool(t))
			await := e.lend(t)
			e.send(t, "a")
			want(t, e.client, "a")
			end(e)
			await()
		})
	}
	t.Run("after its last term", func(t *testing.T) {
		e := newEcho(t, newTestPool(t))
		e.terms = 3
		expired, err := e.loan.Run(time.Millisecond, nil)
		if !expired || err != nil || e.terms != -1 {
			t.Errorf("expired: %v, error: %v, terms left: %d", expired, err, e.terms)
		}
	})
	t.Run("at once for a closed socket", func(t *testing.T) {
		e := newEcho(t, newTestPool(t))
		e.socket.Close()
		if _, err := e.loan.Run(time.Minute, nil); err == nil {
			t.Error("no error")
		}
	})
}

func TestMoreSocketsAreReadyThanOneRoundServes(t *testing.T) {
	pool := newTestPool(t)
	var echoes []*echo
	for range maxEvents + 10 {
		e := newEcho(t, pool)
		defer e.lend(t)()
		defer close(e.recall)
		e.send(t, "a")
		want(t, e.client, "a")
		echoes = append(echoes, e)
	}
	echoes[0].loan.mu.Lock() // stops the loop at its first event
	for _, e := range echoes {
		e.send(t, "b")
	}
	echoes[0].loan.mu.Unlock()
	for _, e := range echoes {
		want(t, e.client, "b")
	}
}
