package resp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// TestNothingIsDoneForWhoIsGone: of what was read from a client, nothing more is carried out
// once nobody wants the answers.
func TestNothingIsDoneForWhoIsGone(t *testing.T) {
	t.Parallel()
	for name, leave := range map[string]func(s *Server, c net.Conn){
		"hung up":       func(_ *Server, c net.Conn) { c.Close() },
		"does not read": func(*Server, net.Conn) { time.Sleep(time.Hour) },
		"shutdown": func(s *Server, _ net.Conn) {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			if err := s.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
				panic(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				node, l := &standIn{value: make([]byte, 1000)}, newPipes()
				s, _ := startServer(t, ServerConfig{Node: node, Listener: l, MaxUnsent: 10_000})
				conn := l.dial()
				defer conn.Close()
				if _, err := io.WriteString(conn, strings.Repeat(bulks("GET", "k"), 150)); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				start := time.Now()
				leave(s, conn)
				synctest.Wait()
				if n := node.served.Load(); n > 30 {
					t.Errorf("%d of 150 reads were served, want about 10", n)
				}
				if took := time.Since(start); name == "shutdown" && took > 3*time.Second {
					t.Errorf("the shutdown took %v", took)
				}
			})
		})
	}
}

// TestALongPipelineMayBeWrittenBeforeItIsRead, as redis-py does it.
func TestALongPipelineMayBeWrittenBeforeItIsRead(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const count, size = 20_000, 1000
		l := newPipes()
		startServer(t, ServerConfig{Node: &standIn{value: make([]byte, size)}, Listener: l})
		conn := l.dial()
		defer conn.Close()
		if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(conn, strings.Repeat(bulks("GET", "k"), count)); err != nil {
			t.Fatalf("the pipeline is not taken: %v", err)
		}
		if _, err := io.CopyN(io.Discard, conn, count*size); err != nil {
			t.Errorf("the answers do not come: %v", err)
		}
	})
}

// TestAStalledHolderIsToldWhyItEnds, and the request that has waited for its memory goes on.
func TestAStalledHolderIsToldWhyItEnds(t *testing.T) {
	t.Parallel()
	half, patterns := strings.Repeat("x", 400<<10), ""
	for i := range 40 {
		patterns += bulks("PSUBSCRIBE", fmt.Sprint("*", i))
	}
	for name, tc := range map[string]struct{ sent, want string }{
		"half a command":  {"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$450000\r\n" + half, "-ERR clients hold more than"},
		"queued commands": {bulks("MULTI") + bulks("SET", "k", half), "+OK\r\n-ERR clients hold more than"},
		"patterns":        {patterns, "*3\r\n$10\r\npsubscribe"},
		"unread answers":  {strings.Repeat(bulks("GET", "k"), 700), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				l, memory := newPipes(), budget.New(1<<20)
				s, _ := startServer(t, ServerConfig{Node: &standIn{value: make([]byte, 1000)}, Listener: l, Memory: memory})
				large, small := l.dial(), l.dial()
				defer large.Close()
				defer small.Close()
				if _, err := io.WriteString(large, tc.sent); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				if _, err := io.WriteString(small, bulks("MULTI")+bulks("SET", "k", half)); err != nil {
					t.Fatal(err)
				}
				_ = large.SetReadDeadline(time.Now().Add(time.Minute)) // it fails only if the connection has ended
				answer, err := io.ReadAll(large)
				if err != nil || !strings.HasPrefix(string(answer), tc.want) || !strings.Contains(string(answer), "clients hold more than") {
					t.Errorf("the larger one was told %.100q, %v", answer, err)
				}
				if tc.want == "" && !strings.Contains(string(answer), "-ERR ") {
					t.Error("only answers to reads are lost, so the reason must begin with ERR")
				}
				got := make([]byte, len("+OK\r\n+QUEUED\r\n"))
				if _, err := io.ReadFull(small, got); err != nil || string(got) != "+OK\r\n+QUEUED\r\n" {
					t.Errorf("the smaller one was told %q, %v", got, err)
				}
				if err := s.Close(); err != nil || memory.Used() != 0 {
					t.Errorf("after all connections have ended %d bytes are charged, %v", memory.Used(), err)
				}
			})
		})
	}
}

// slowNode takes some time for each read.
type slowNode struct {
	standIn
	pause time.Duration
}

func (n *slowNode) Answer(_ op.Request, reply op.Replier) {
	time.AfterFunc(n.pause, func() { reply.Reply(op.Result{Found: true, Version: 1}) })
}

// TestATransactionEndsWithItsTime: its commands have no time of their own.
func TestATransactionEndsWithItsTime(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l := newPipes()
		startServer(t, ServerConfig{Node: &slowNode{pause: 3 * time.Second}, Listener: l, CommandTimeout: 5 * time.Second})
		conn, start := l.dial(), time.Now()
		defer conn.Close()
		go io.WriteString(conn, bulks("MULTI")+strings.Repeat(bulks("MEMORY", "USAGE", "k"), 100)+bulks("EXEC")+bulks("QUIT"))
		answer, err := io.ReadAll(conn)
		if want := "-" + string(wire.ErrLate) + "\r\n+OK\r\n"; err != nil || !strings.HasSuffix(string(answer), want) {
			t.Errorf("EXEC: %q, %v; want %q", answer[max(len(answer)-100, 0):], err, want)
		}
		if took := time.Since(start); took > 5*time.Second+stream.LingerTimeout {
			t.Errorf("it took %v, want 5 s", took)
		}
	})
}

// waitingNode sends all requests to another node, which answers when they are not wanted any more.
type waitingNode struct {
	standIn
	begun, ended chan struct{}
}

func (n *waitingNode) Answer(_ op.Request, reply op.Replier) {
	reply.Reply(op.Fail(&op.Error{Kind: op.KindWrongNode, Node: "n2"}))
}

func (n *waitingNode) Map() placement.Map { return threeNodes(1) }

// threeNodes returns the map of a cluster of n1, n2 and n3.
func threeNodes(groups int) placement.Map {
	m, err := placement.New("c", []placement.Node{{ID: "n1", Incarnation: "1"}, {ID: "n2", Incarnation: "2"}, {ID: "n3", Incarnation: "3"}}, groups, 3, placement.Settings{})
	if err != nil {
		panic(err) // it is always the same
	}
	return m
}

func (n *waitingNode) MapEpoch() uint64 { return 1 }

func (n *waitingNode) Forward(ctx context.Context, _ string, _ op.Request) op.Result {
	n.begun <- struct{}{}
	<-ctx.Done()
	n.ended <- struct{}{}
	return op.Fail(op.Unavailable("given up"))
}

// TestALongCommandEndsWithItsClient: nothing is to be written, so that no write fails.
func TestALongCommandEndsWithItsClient(t *testing.T) {
	t.Parallel()
	node := &waitingNode{begun: make(chan struct{}, 10), ended: make(chan struct{}, 10)}
	_, addr := startServer(t, ServerConfig{Node: node, CommandTimeout: time.Hour})
	c := dial(t, addr)
	c.send("APPEND k x")
	<-node.begun
	c.conn.Close()
	<-node.ended
}

// TestAnswersTakeNoMoreThanTheirBound, also where one key is named again and again.
func TestAnswersTakeNoMoreThanTheirBound(t *testing.T) {
	t.Parallel()
	r := wire.Reply{Proto: 2, Most: 100_000}
	for range 1000 {
		r.Bulk(make([]byte, 1000))
		r.Text("x")
		r.Integer(1)
	}
	if !r.Over || cap(r.B) > r.Most+wire.HeadSize {
		t.Errorf("over %v, with %d bytes of memory for %d", r.Over, cap(r.B), r.Most)
	}
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t), MaxAnswer: 100_000})
	c := dial(t, addr)
	c.want("SET k "+strings.Repeat("v", 1000), "+OK")
	c.want("MULTI", "+OK")
	c.want("SET new x", "+QUEUED")
	c.want("MGET"+strings.Repeat(" k", 5000), "+QUEUED")
	c.want("EXEC", "-"+string(wire.LongAnswer(100_000)))
	c.wantEval("-"+string(wire.LongAnswer(100_000)), `redis.call("set", "new", "x") local t = {} for i = 1, 5000 do t[i] = "k" end return #redis.call("MGET", unpack(t))`, "0")
	c.want("EXISTS new", ":0")
	c.wantEval(":1", `return #redis.call("MGET", "k")`, "0")
}

// TestAWebPageCannotSendCommands: a browser posts whatever a page gives it to any address.
func TestAWebPageCannotSendCommands(t *testing.T) {
	t.Parallel()
	for _, head := range []string{"POST / HTTP/1.1\r\n", "GET / HTTP/1.1\r\nHost: localhost:6379\r\n", "PUT /x HTTP/1.1\r\nhost: localhost\r\n"} {
		node := newTestNode(t)
		c := connect(t, node)
		if _, err := io.WriteString(c.conn, head+"Content-Length: 21\r\n\r\nSET precious stolen\r\n"); err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, c.conn); err != nil {
			t.Fatal(err)
		}
		connect(t, node).want("GET precious", "nil")
	}
}

func TestLongNamesAreRefused(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	name := strings.Repeat("n", 4096)
	c.want("CLIENT SETNAME "+name, "+OK")
	for _, line := range []string{"CLIENT SETNAME ", "HELLO 2 SETNAME ", "CLIENT SETINFO LIB-NAME ", "CLIENT SETINFO LIB-VER "} {
		c.want(line+name+"n", "-ERR a name may have 4096 bytes at most")
	}
	c.want("CLIENT GETNAME", name)
}
