package resp

import (
	"context"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/roster"
	"github.com/ringraft/ringraft/server/resp/script"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/readbatch"
)

// pipes is a listener whose connections are in memory.
type pipes struct {
	conns chan net.Conn
	done  chan struct{}
}

func newPipes() *pipes { return &pipes{make(chan net.Conn), make(chan struct{})} }

func (l *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *pipes) Close() error   { close(l.done); return nil }
func (l *pipes) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

func (l *pipes) dial() net.Conn {
	near, far := net.Pipe()
	l.conns <- far
	return near
}

// standIn is a node that answers each read with a value, and counts.
type standIn struct {
	value  []byte
	served atomic.Int64
}

var _ caller.Host = (*standIn)(nil)

func (n *standIn) Answer(_ op.Request, reply op.Replier) {
	n.served.Add(1)
	reply.Reply(op.Result{Found: true, Value: n.value})
}
func (n *standIn) Refresh(context.Context, []op.Lookup) bool          { return false }
func (n *standIn) LookUp([]op.Lookup, func(int, *op.Result) bool) int { return 0 }

func (n *standIn) ID() string                                           { return "n1" }
func (n *standIn) Map() placement.Map                                   { return placement.Map{} }
func (n *standIn) MapEpoch() uint64                                     { return 0 }
func (n *standIn) Now() int64                                           { return 0 }
func (n *standIn) Shown(uint64) uint64                                  { return 0 }
func (n *standIn) Synced() bool                                         { return true }
func (n *standIn) DiskError() error                                     { return nil }
func (n *standIn) Starting() error                                      { return nil }
func (n *standIn) Expect([]byte, func()) func()                         { return func() {} }
func (n *standIn) Others() []string                                     { return nil }
func (n *standIn) Reachable(string) bool                                { return false }
func (n *standIn) Tell(context.Context, string, []byte) ([]byte, error) { return nil, nil }
func (n *standIn) OnTold(func(string, []byte) ([]byte, error))          {}
func (n *standIn) Leader(uint16) (string, context.Context)              { return "", context.Background() }
func (n *standIn) Users() *access.Directory                             { return access.Open() }
func (n *standIn) Problem(uint64) string                                { return "" }

func (n *standIn) Leads(uint64) bool                   { return false }
func (n *standIn) HasSpareProcessors() bool            { return true }
func (n *standIn) BeforeCommit(write func())           { write() }
func (n *standIn) WatchKey([]byte) op.KeyWatch         { return nil }
func (n *standIn) Proposed(_, _ uint64) bool           { return false }
func (n *standIn) Deposed(uint64) (time.Time, bool)    { return time.Time{}, false }
func (n *standIn) ReadBatches() *readbatch.Client      { return nil }
func (n *standIn) RecordUseOf([]byte) sizing.RecordUse { return sizing.RecordUse{} }
func (n *standIn) Connection(string) uint64            { return 0 }
func (n *standIn) CountForwarded(int)                  {}

func (n *standIn) TellPromptly(context.Context, string, []byte) ([]byte, error) { return nil, nil }

func (n *standIn) WallTime() time.Time { return time.Now() }

func (n *standIn) WhileLeading(ctx context.Context, _ string, _ uint64, until time.Time) (context.Context, context.CancelFunc) {
	return context.WithDeadline(ctx, until)
}

func (n *standIn) Bundle(string, uint64, op.Request, op.Replier) bool { return false }

func (n *standIn) Forward(context.Context, string, op.Request) op.Result {
	return op.Fail(op.Unavailable("there is one node"))
}

// TestAClientThatDoesNotReadIsNotServedOn: what waits for it is bounded, and after a
// while the connection ends.
func TestAClientThatDoesNotReadIsNotServedOn(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		node, l := &standIn{value: make([]byte, 1000)}, newPipes()
		startServer(t, ServerConfig{Node: node, Listener: l, MaxUnsent: 10_000, WriteTimeout: time.Minute})
		conn := l.dial()
		defer conn.Close()
		go io.WriteString(conn, strings.Repeat(bulks("GET", "k"), 1000))
		synctest.Wait()
		if n := node.served.Load(); n < 5 || n > 30 {
			t.Errorf("%d reads were served, want about 10", n)
		}
		time.Sleep(2 * time.Minute)
		if _, err := io.Copy(io.Discard, conn); err != nil {
			t.Errorf("after the timeout: %v, want the end of the connection", err)
		}
	})
}

// TestIdleConnectionsStay, until CONFIG SET gives them a time.
func TestIdleConnectionsStay(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l := newPipes()
		s, _ := startServer(t, ServerConfig{Node: &standIn{}, Listener: l})
		conn := l.dial()
		defer conn.Close()
		var ended atomic.Bool
		go func() { _, _ = io.ReadAll(conn); ended.Store(true) }()
		time.Sleep(2 * time.Hour)
		if ended.Load() {
			t.Fatal("an idle connection was closed")
		}
		s.admin.SetIdleTimeout(60)
		time.Sleep(time.Minute - time.Second)
		if synctest.Wait(); ended.Load() {
			t.Error("it was closed too early")
		}
		time.Sleep(5 * time.Second)
		if synctest.Wait(); !ended.Load() {
			t.Error("it is open after its time")
		}
	})
}

func TestAnIdleConnectionIsClosed(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l := newPipes()
		startServer(t, ServerConfig{Node: &standIn{}, Listener: l, Settings: idleSeconds(60), RequestTimeout: time.Second})
		for sent, timeout := range map[string]time.Duration{"": time.Minute, "*1\r\n$4\r\nPI": time.Second} {
			conn, start := l.dial(), time.Now()
			if _, err := io.WriteString(conn, sent); err != nil {
				t.Fatal(err)
			}
			if b, err := io.ReadAll(conn); err != nil || len(b) > 0 {
				t.Errorf("read %q, %v", b, err)
			}
			if took := time.Since(start); took < timeout || took > timeout+timeout/32+time.Second {
				t.Errorf("after %q the connection was closed after %v, want %v", sent, took, timeout)
			}
			conn.Close()
		}
	})
}

// TestShutdownAnswersWhatWasTaken, and nothing that comes later.
func TestShutdownAnswersWhatWasTaken(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	node.hold = func(op.Request) bool { return true }
	s, addr := startServer(t, ServerConfig{Node: node})
	c := dial(t, addr)
	c.send("SET a 1")
	<-node.kept
	ended := make(chan error, 1)
	go func() { ended <- s.Shutdown(context.Background()) }()
	node.release(0)
	if got := c.read(); got != "+OK" {
		t.Errorf("answer %q, want +OK", got)
	}
	c.ended()
	c.conn.Close()
	if err := <-ended; err != nil {
		t.Errorf("Shutdown: %v", err)
	}
}

func TestQuitEndsTheConnection(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.send("SET a 1", "QUIT", "PING")
	for _, want := range []string{"+OK", "+OK"} {
		if got := c.read(); got != want {
			t.Errorf("answer %q, want %q", got, want)
		}
	}
	c.ended()
}

func TestABreachOfTheProtocolIsToldBeforeTheEnd(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	if _, err := io.WriteString(c.conn, bulks("PING")+"*1\r\n$9999999999\r\n"+strings.Repeat("x", 100_000)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"+PONG", "-ERR Protocol error: invalid bulk length: the limit is 536870912"} {
		if got := c.read(); got != want {
			t.Errorf("answer %q, want %q", got, want)
		}
	}
	c.ended()
}

func TestConnectionsOverTheLimitAreToldSo(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t), Places: stream.NewPlaces(1, slog.New(slog.DiscardHandler))})
	first := dial(t, addr)
	first.want("PING", "+PONG")
	second := dial(t, addr)
	if got := second.read(); got != "-ERR max number of clients reached" {
		t.Errorf("the second connection: %q", got)
	}
	second.ended()
}

func TestConnectionsAreListedAndKilled(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	a, b := dial(t, addr), dial(t, addr)
	a.want("CLIENT SETNAME first", "+OK")
	b.want("HELLO 2 SETNAME second", "[server redis version "+script.RedisVersion+" proto :2 id :2 mode cluster role master modules []]")
	list := a.do("CLIENT LIST")
	if !strings.Contains(list, "name=first ") || !strings.Contains(list, "name=second ") || strings.Count(list, "\n") != 2 {
		t.Errorf("CLIENT LIST: %q", list)
	}
	a.want("CLIENT KILL ADDR "+b.conn.LocalAddr().String(), ":1")
	b.ended()
	a.want("CLIENT KILL ID 1 SKIPME no", ":1")
	a.ended()
}

func TestSkippingAnAnswerLeavesAnswersOff(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.send("CLIENT REPLY OFF", "CLIENT REPLY SKIP", "PING", "PING")
	c.want("CLIENT REPLY ON", "+OK")
}

func (n *standIn) Roster() *roster.Roster {
	return roster.New(context.Background(), roster.Config{
		Self: n.ID(), Others: n.Others, Reachable: n.Reachable, Describe: func() (roster.Member, []roster.Claim) { return roster.Member{}, nil },
		Probes: noProbes,
	})
}

func noProbes() []roster.Probe { return nil }
