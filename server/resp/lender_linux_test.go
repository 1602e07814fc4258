package resp

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/issuer"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/certs"
)

// loopRig is a server that notices when an event loop answers a GET.
type loopRig struct {
	*Server
	node    *testNode
	addr    string
	inLoops atomic.Int64
	tls     *tls.Config // of its clients, or nil
}

func newLoopRig(t *testing.T, cfg ServerConfig) *loopRig {
	r := &loopRig{node: newTestNode(t)}
	r.node.look = func(l op.Lookup) bool {
		if string(l.Key) == "probe" && strings.Contains(string(debug.Stack()), "/eventloop.") {
			r.inLoops.Add(1)
		}
		return true
	}
	cfg.Node = r.node
	r.Server, r.addr = startServer(t, cfg)
	return r
}

// dialLent returns a connection whose last commands were served by a loop.
func (r *loopRig) dialLent(t *testing.T) *testClient {
	t.Helper()
	c := dial(t, r.addr)
	if r.tls != nil {
		c.conn = tls.Client(c.conn, r.tls)
		c.in.Reset(c.conn)
	}
	goal := r.inLoops.Load() + usefulReads
	for deadline := time.Now().Add(answerPatience); r.inLoops.Load() < goal; {
		if time.Now().After(deadline) {
			t.Fatal("no loop serves the connection")
		}
		c.want("GET probe", "nil")
	}
	return c
}

func (r *loopRig) holdWrites() {
	r.node.setHold(func(req op.Request) bool { return !op.Has(req.Op, op.ReadOnly) })
}

func newSecuredLoopRig(t *testing.T) *loopRig {
	logger := slog.New(slog.DiscardHandler)
	dir, err := certs.Open(issuer.New(t).Issue(certs.Name{Node: "n1"}, time.Hour), logger)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	secured := &stream.TLS{Config: dir.Peers(), Logger: logger}
	r := newLoopRig(t, ServerConfig{Listener: secured.Listen(listener)})
	r.tls = dir.Peers()
	return r
}

func TestLentConnectionsGetTheirRepliesInOrder(t *testing.T) {
	t.Parallel()
	t.Run("plain", func(t *testing.T) { newLoopRig(t, ServerConfig{}).checkOrder(t) })
	t.Run("TLS", func(t *testing.T) { newSecuredLoopRig(t).checkOrder(t) })
}

func (r *loopRig) checkOrder(t *testing.T) {
	var clients sync.WaitGroup
	for seed := range uint64(8) {
		c := r.dialLent(t)
		clients.Go(func() {
			random := rand.New(rand.NewPCG(seed, 0))
			m := counterModel{key: fmt.Sprint("counter", seed)}
			for range 100 {
				sent, wanted := m.pipeline(random)
				cut := random.IntN(4 * len(sent))
				_, _ = io.WriteString(c.conn, sent[:min(cut, len(sent))]) // if a write fails, so does the read
				_, _ = io.WriteString(c.conn, sent[min(cut, len(sent)):])
				for i, want := range wanted {
					if got := c.read(); got != want {
						t.Errorf("seed %d: reply %d to %.200q is %.40q, want %.40q", seed, i, sent, got, want)
						return
					}
				}
			}
		})
	}
	clients.Wait()
}

// counterModel makes commands on one counter, and knows their replies. A few of them end a loan.
type counterModel struct {
	key   string
	value int
}

func (m *counterModel) pipeline(random *rand.Rand) (sent string, replies []string) {
	for range 1 + random.IntN(6) {
		command, reply := m.command(random.IntN(200))
		sent += bulks(command...)
		replies = append(replies, reply)
	}
	return sent, replies
}

func (m *counterModel) command(dice int) (command []string, reply string) {
	switch {
	case dice < 80, m.value == 0:
		m.value++
		return []string{"INCR", m.key}, fmt.Sprint(":", m.value)
	case dice < 160:
		return []string{"GET", m.key}, fmt.Sprint(m.value)
	case dice < 180:
		return []string{"STRLEN", m.key}, fmt.Sprint(":", len(fmt.Sprint(m.value)))
	case dice < 196:
		return []string{"SET", m.key + "large", strings.Repeat("v", (dice-179)*700)}, "+OK"
	case dice == 196:
		return []string{"MSET", m.key + "a", "1", m.key + "b", "2"}, "+OK"
	case dice == 197:
		return []string{"INCR"}, "-ERR wrong number of arguments for 'incr' command"
	case dice == 198:
		return []string{"MGET", m.key, "probe"}, fmt.Sprintf("[%d nil]", m.value)
	}
	return []string{"PING"}, "+PONG"
}

func TestAWaitingConnectionDoesNotHoldUpItsLoop(t *testing.T) {
	t.Parallel()
	r := newLoopRig(t, ServerConfig{})
	writer := r.dialLent(t)
	popper := r.dialLent(t)
	halfway := r.dialLent(t)
	r.holdWrites()
	writer.send("INCR n", "GET n")
	<-r.node.kept
	r.node.setHold(nil)
	writer.send("INCR n")
	popper.send("BLPOP list 0")
	_, _ = io.WriteString(halfway.conn, "*2\r\n$3\r\nGET\r\n$1") // if it fails, so does the read

	for range 64 { // more than there are loops
		r.dialLent(t).want("GET n", "nil")
	}
	r.node.release(0)
	if got := writer.read() + writer.read() + writer.read(); got != ":11:2" {
		t.Errorf("the writer got %q, want :1, 1 and :2", got)
	}
	writer.want("RPUSH list x", ":1")
	_, _ = io.WriteString(halfway.conn, "\r\nn\r\n")
	if got := popper.read() + halfway.read(); got != "[list x]2" {
		t.Errorf("the others got %q, want [list x] and 2", got)
	}
}

// CLIENT LIST shows the last command that was parsed.
func TestReadsBehindTheLastWriteWaitInTheInput(t *testing.T) {
	t.Parallel()
	r := newLoopRig(t, ServerConfig{})
	c := r.dialLent(t)
	observer := dial(t, r.addr)
	var clients string
	for range 100 { // a loan may end at any time
		c.want("SET n 0", "+OK")
		r.holdWrites()
		c.send("INCR n", "GET n", "INCR n", "GET n", "STRLEN n")
		<-r.node.kept
		r.node.setHold(nil)
		observer.send("CLIENT LIST")
		clients = observer.read()
		r.node.release(0)
		if got := c.read() + c.read() + c.read() + c.read() + c.read(); got != ":11:22:1" {
			t.Errorf("got %q, want :1, 1, :2, 2 and :1", got)
		}
		if strings.Contains(clients, "cmd=incr") {
			return
		}
	}
	t.Errorf("no loop leaves the reads; the clients are %s", clients)
}

func TestALentConnectionHaltsBehindADroppedWrite(t *testing.T) {
	t.Parallel()
	r := newLoopRig(t, ServerConfig{})
	r.node.bend = func(req op.Request, _ op.Result) *op.Error {
		if set, ok := req.Op.(op.Set); ok && string(set.Key) == "dropped" {
			return op.Unavailable("an outage")
		}
		return nil
	}
	c := r.dialLent(t)
	r.holdWrites()
	c.send("SET dropped 1")
	<-r.node.kept
	r.node.setHold(nil)
	c.send("INCR later")
	r.node.release(0)
	if first, second := c.read(), c.read(); first[0] != '-' || second[0] != '-' {
		t.Errorf("replies %q and %q, want two errors", first, second)
	}
	dial(t, r.addr).want("GET later", "nil")
}

func TestALentConnectionEnds(t *testing.T) {
	t.Parallel()
	t.Run("when it is idle", func(t *testing.T) {
		t.Parallel()
		newLoopRig(t, ServerConfig{Settings: idleSeconds(1)}).dialLent(t).ended()
	})
	t.Run("by CLIENT KILL", func(t *testing.T) {
		r := newLoopRig(t, ServerConfig{})
		c := r.dialLent(t)
		dial(t, r.addr).want("CLIENT KILL "+c.conn.LocalAddr().String(), "+OK")
		c.ended()
	})
	t.Run("after the replies, if the client closes its half", func(t *testing.T) {
		c := newLoopRig(t, ServerConfig{}).dialLent(t)
		c.send("INCR n")
		if err := c.conn.(*net.TCPConn).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if got := c.read(); got != ":1" {
			t.Errorf("reply %q, want :1", got)
		}
		c.ended()
	})
	t.Run("after its write in flight, at a shutdown", func(t *testing.T) {
		r := newLoopRig(t, ServerConfig{})
		c := r.dialLent(t)
		r.holdWrites()
		c.send("INCR n")
		<-r.node.kept
		r.conns()[0].Drain()
		r.node.release(0)
		if got := c.read(); got != ":1" {
			t.Errorf("reply %q, want :1", got)
		}
		c.ended()
		c.conn.Close()
		if err := r.Shutdown(context.Background()); err != nil {
			t.Error(err)
		}
	})
}
