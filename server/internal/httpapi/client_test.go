package httpapi

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
)

// write sends text as it is.
func (c *connection) write(text string) {
	c.front.t.Helper()
	if _, err := io.WriteString(c.conn, text); err != nil {
		c.front.t.Fatal(err)
	}
}

// waitFor returns once the server has come to something. It hangs if that never happens.
func waitFor(t *testing.T, what string, done func() bool) {
	t.Helper()
	for begun := time.Now(); !done(); {
		if time.Since(begun) > time.Minute {
			t.Fatalf("waited in vain for %s", what)
		}
	}
}

// TestUnfinishedBodiesKeepNobodyOut: what a client announces and does not send takes neither
// memory nor one of the places of requests.
func TestUnfinishedBodiesKeepNobodyOut(t *testing.T) {
	t.Parallel()
	memory := budget.New(1 << 20)
	f := startFront(t, Config{Memory: memory, MaxRequests: 1})
	for range 8 {
		f.dial().write("PUT /k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 33554431\r\n\r\nx")
		f.dial().write("PUT /k HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n")
	}
	waitFor(t, "16 connections", func() bool { return memory.Used() >= 16*clientCost })
	for range 20 {
		if r := f.send("PUT", "/other", "v"); r.status != 200 && r.status != 201 {
			t.Fatalf("a write beside unfinished ones: %+v", r)
		}
		f.send("GET", "/other", "", asIs).want(t, 200, "v")
	}
}

// TestTheClientThatHoldsMostIsEndedAndToldWhy, while others go on.
func TestTheClientThatHoldsMostIsEndedAndToldWhy(t *testing.T) {
	t.Parallel()
	memory := budget.New(64 << 20)
	f := startFront(t, Config{Memory: memory})
	greedy, modest := f.dial(), f.dial()
	greedy.write("PUT /k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 15000000\r\n\r\n" + strings.Repeat("x", 5<<20))
	waitFor(t, "the body", func() bool { return memory.Used() > 5<<20 })
	memory.Open(nil).Add(60 << 20) // as other ports do
	if r := modest.send("PUT", "/other", strings.Repeat("x", 1<<20)); r.status != 201 {
		t.Errorf("%+v; want the write of the client that holds less", r)
	}
	r := greedy.receive("PUT").wantProblem(t, 429, "busy")
	if !strings.Contains(r.body, "memory") {
		t.Errorf("%+v; want the reason", r)
	}
	if _, err := greedy.in.ReadByte(); err == nil {
		t.Error("the connection goes on")
	}
	if r := modest.send("GET", "/k", ""); r.status != 404 {
		t.Errorf("%+v; want nothing of the request that was ended", r)
	}
}

// TestAnswersThatNobodyReadsCount: what a client does not take is ended when others need the
// memory, and everything is given back.
func TestAnswersThatNobodyReadsCount(t *testing.T) {
	t.Parallel()
	memory := budget.New(64 << 20)
	f := startFront(t, Config{Memory: memory})
	value := strings.Repeat("\x01", op.DefaultMaxValue) // six times as long in JSON
	f.put("k", value, 0)
	var lazy []*connection
	for range 8 {
		c := f.dial()
		c.write("GET /k HTTP/1.1\r\nHost: localhost\r\n\r\n")
		lazy = append(lazy, c)
	}
	waitFor(t, "the memory to be used up", func() bool { return memory.Used() > 32<<20 })
	if r := f.send("GET", "/k", "", asIs); r.status != 200 || r.body != value {
		t.Errorf("status %d, %d bytes; want the value beside answers that nobody reads", r.status, len(r.body))
	}
	for _, c := range lazy {
		c.conn.Close()
	}
	waitFor(t, "the memory to be given back", func() bool { return memory.Used() == 0 })
}

// TestHeadersCount while they come, and are given back.
func TestHeadersCount(t *testing.T) {
	t.Parallel()
	memory := budget.New(1 << 30)
	f := startFront(t, Config{Memory: memory})
	c := f.dial()
	c.write("GET /k HTTP/1.1\r\nHost: localhost\r\nX: " + strings.Repeat("x", 60_000))
	waitFor(t, "the headers to be charged", func() bool { return memory.Used() > 100_000 })
	c.write("\r\n\r\n")
	c.receive("GET").wantProblem(t, 404, "not-found")
	waitFor(t, "the headers to be given back", func() bool { return memory.Used() == clientCost })
}

// TestTooManyHeadersAreRefused as they come: each takes far more memory than its few bytes.
// What comes in the lines of a body does not count.
func TestTooManyHeadersAreRefused(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	const start = "PUT /k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3000\r\n"
	c := f.dial()
	for range 2 {
		c.write(start + strings.Repeat("X:\r\n", maxLines-3) + "\r\n" + strings.Repeat("x\n", 1500))
		if r := c.receive("PUT"); r.status != 201 && r.status != 200 {
			t.Fatalf("%+v; want as many headers as there may be taken", r)
		}
	}
	c.write(start + strings.Repeat("X:\r\n", maxLines-2))
	c.receive("PUT").wantProblem(t, 431, "too-large")
}

// pipes is a listener in fake time.
type pipes struct {
	conns chan net.Conn
	close func()
}

func newPipes() pipes {
	conns := make(chan net.Conn)
	return pipes{conns, sync.OnceFunc(func() { close(conns) })}
}

func (p pipes) Addr() net.Addr { return &net.UnixAddr{} }
func (p pipes) Close() error   { p.close(); return nil }

func (p pipes) Accept() (net.Conn, error) {
	if conn, ok := <-p.conns; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) dial() net.Conn {
	near, far := net.Pipe()
	p.conns <- far
	return near
}

// TestSlowClientsGiveWay: where all places are taken, the client that the node has waited for
// longest makes room for a new one. It is told so, unless it has all its answers.
func TestSlowClientsGiveWay(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ sent, told string }{
		"silent from the start": {"", ""},
		"half a header":         {"GET /-/health HTTP/1.1\r\nHo", "HTTP/1.1 503 "},
		"half a body":           {"PUT /k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\n\r\nha", "HTTP/1.1 503 "},
		"silent by now":         {"GET /-/health HTTP/1.1\r\nHost: localhost\r\n\r\n", "HTTP/1.1 200 "},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) { letSlowClientsGiveWay(t, test.sent, test.told) })
		})
	}
}

func letSlowClientsGiveWay(t *testing.T, sent, told string) {
	l := newPipes()
	s, err := NewServer(completed(Config{Listener: l, Cluster: within(t, idleNode{}), Ready: func() error { return nil }, Places: stream.NewPlaces(2, slog.New(slog.DiscardHandler)), Logger: slog.New(slog.DiscardHandler)}))
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- s.Serve() }()
	slower, slow := l.dial(), l.dial()
	said := make(chan string, 1)
	go func() {
		_, _ = io.WriteString(slower, sent)
		all, _ := io.ReadAll(slower)
		said <- string(all)
	}()
	time.Sleep(patience)
	const half, rest = "GET /-/health HTTP/1.1\r\nHost: loc", "alhost\r\n\r\n"
	if _, err := io.WriteString(slow, half); err != nil {
		t.Fatal(err)
	}
	third, fourth := l.dial(), l.dial()
	for _, test := range []struct {
		client string
		conn   net.Conn
		sends  string
		status int
	}{
		{"a new client", third, half + rest, 200},
		{"another one, when nobody is slow", fourth, "", 503},
		{"the one that waited less", slow, rest, 200},
	} {
		go func() { _, _ = io.WriteString(test.conn, test.sends) }()
		res, err := http.ReadResponse(bufio.NewReader(test.conn), nil)
		if err != nil || res.StatusCode != test.status {
			t.Errorf("%s: %+v, %v; want %d", test.client, res, err, test.status)
		}
	}
	if got := <-said; !strings.HasPrefix(got, told) || told == "" && got != "" {
		t.Errorf("the slowest client reads %q, want %q and the end", got, told)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if err := <-served; err != nil {
		t.Error(err)
	}
}

// TestWriteThatWasDoneIsNotRefusedForMemory: after 429, the client would do it again.
func TestWriteThatWasDoneIsNotRefusedForMemory(t *testing.T) {
	t.Parallel()
	for target, body := range map[string]string{"/-/collections/l": `{"name":"lpop"}`, "/-/claims/q": `{}`} {
		memory := budget.New(1 << 20)
		f := startFront(t, Config{Memory: memory})
		f.send("POST", "/-/collections/l", `{"name":"rpush","args":["mail"]}`)
		f.send("POST", "/-/queues/q", `{"value":"mail"}`)
		f.node.beforeWrites(func() { memory.Open(nil).Add(1 << 20) })
		if r := f.send("POST", target, body); r.status != 200 || !strings.Contains(r.body, `"value":"mail"`) {
			t.Errorf("%s: status %d, %s; want what was taken", target, r.status, r.body)
		}
	}
}
