package resp

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/integration/testkit/onenode"
	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testNode is a node whose requests a test can hold up, and whose answers it can replace.
type testNode struct {
	*onenode.Node // its Do asks the node past the test

	mu   sync.Mutex
	hold func(req op.Request) bool                     // keeps the request; nil for none
	held []func()                                      // carry out what is kept
	bend func(req op.Request, res op.Result) *op.Error // replaces the answer; nil for none
	slow []byte                                        // the Detail of the answers to writes, see clusterop.Stages; nil: none
	late bool                                          // the replicas here are behind
	look func(op.Lookup) bool                          // which lookups are answered at once; nil: none
	kept chan struct{}                                 // gets a token for each that is kept

	remote    bool         // the executor reads by requests, as on a node without replicas
	refreshed atomic.Int64 // how often Refresh was called
}

func newTestNode(t testing.TB) *testNode {
	t.Helper()
	n := &testNode{Node: onenode.New(t), kept: make(chan struct{}, 1000)}
	n.Start(within(t, n.Node).DoPart)
	return n
}

func (n *testNode) Answer(req op.Request, reply op.Replier) {
	if req.Op.Code() == op.CodeOpenSessionFor {
		n.Node.Answer(req, reply)
		return
	}
	n.mu.Lock()
	if n.hold != nil && n.hold(req) {
		req.Raw = slices.Clone(req.Raw)
		n.held = append(n.held, func() { n.serve(req, reply) })
		n.mu.Unlock()
		n.kept <- struct{}{}
		return
	}
	n.mu.Unlock()
	n.serve(req, reply)
}

func (n *testNode) setHold(hold func(op.Request) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hold = hold
}

// serve has the node answer a request. It does not block, since a commit may wait for it.
func (n *testNode) serve(req op.Request, reply op.Replier) {
	switch {
	case n.bend == nil && n.slow == nil:
		n.Node.Answer(req, reply)
	case op.Has(req.Op, op.ReadOnly):
		n.replace(req, reply)
	default:
		req.Raw = slices.Clone(req.Raw)
		go n.replace(req, reply)
	}
}

func (n *testNode) replace(req op.Request, reply op.Replier) {
	res := n.Do(req)
	if _, writes := req.Op.(op.Write); writes && n.slow != nil {
		res.Detail = n.slow
	}
	if n.bend != nil {
		if err := n.bend(req, res); err != nil {
			res = op.Fail(err)
		}
	}
	reply.Reply(res)
}

// release carries out the i-th of the requests that are kept.
func (n *testNode) release(i int) {
	n.mu.Lock()
	serve := n.held[i]
	n.held = append(n.held[:i:i], n.held[i+1:]...)
	n.mu.Unlock()
	serve()
}

func (n *testNode) Refresh(ctx context.Context, asked []op.Lookup) bool {
	n.refreshed.Add(1)
	return n.look != nil && !n.late && n.Node.Refresh(ctx, asked)
}

func (n *testNode) LookUp(asked []op.Lookup, answer func(i int, res *op.Result) bool) int {
	count := 0
	for count < len(asked) && n.look != nil && !(n.late && asked[count].Bound > 0) && n.look(asked[count]) {
		count++
	}
	return n.Node.LookUp(asked[:count], answer)
}

func (n *testNode) Shown(group uint64) uint64 {
	if n.late {
		return 0
	}
	return n.Node.Shown(group)
}

// startServer serves a node until the test ends, and returns its address.
func startServer(t testing.TB, cfg ServerConfig) (*Server, string) {
	t.Helper()
	if cfg.Listener == nil {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		cfg.Listener = l
	}
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.Cluster = within(t, cfg.Node)
	if cfg.Replicas == nil {
		cfg.Replicas = noReplicas{}
	}
	if node, ok := cfg.Node.(*testNode); ok && !node.remote && cfg.Replicas == (noReplicas{}) {
		cfg.Replicas = node.Shard.Replicas()
	}
	s, err := NewServer(cfg)
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- s.Serve() }()
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("Close: %v", err)
		}
		if err := <-served; err != nil {
			t.Errorf("Serve: %v", err)
		}
	})
	return s, cfg.Listener.Addr().String()
}

// within returns the way to the cluster from within a node of a test.
func within(t testing.TB, node Node) *caller.Caller {
	c := caller.Within(node.(caller.Host), 5*time.Second)
	t.Cleanup(func() { _ = c.Close() }) // never fails
	return c
}

// testClient is a bare connection.
type testClient struct {
	t    testing.TB
	conn net.Conn
	in   *bufio.Reader
}

func dial(t testing.TB, addr string) *testClient {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &testClient{t, conn, bufio.NewReader(conn)}
}

// connect starts a server for node and returns a connection to it.
func connect(t *testing.T, node Node) *testClient {
	t.Helper()
	_, addr := startServer(t, ServerConfig{Node: node})
	return dial(t, addr)
}

// send sends commands, one a line, their words apart by a space.
func (c *testClient) send(lines ...string) {
	c.t.Helper()
	var b strings.Builder
	for _, line := range lines {
		b.WriteString(bulks(strings.Split(line, " ")...))
	}
	if _, err := io.WriteString(c.conn, b.String()); err != nil {
		c.t.Fatal(err)
	}
}

// answerPatience is how long a test waits for an answer that does not come.
const answerPatience = time.Minute

// read returns an answer in short: +OK, -ERR…, :1, the bytes of a string, nil, and
// arrays as [a b].
func (c *testClient) read() string {
	c.t.Helper()
	_ = c.conn.SetReadDeadline(time.Now().Add(answerPatience)) // if that fails, so does the read
	reply, err := redis.Read(c.in)
	if err != nil {
		c.t.Fatalf("read an answer: %v", err)
	}
	return inShort(reply)
}

func inShort(r redis.Reply) string {
	switch {
	case r.IsNil():
		return "nil"
	case r.Text[0] == '$' || r.Text[0] == '=':
		return r.Content()
	case strings.ContainsRune("*~%>", rune(r.Text[0])):
		parts := make([]string, len(r.Items))
		for i, item := range r.Items {
			parts[i] = inShort(item)
		}
		return fmt.Sprint(parts)
	}
	return r.Line()
}

// do sends a command and returns its answer.
func (c *testClient) do(line string) string {
	c.t.Helper()
	c.send(line)
	return c.read()
}

func (c *testClient) want(line, want string) {
	c.t.Helper()
	if got := c.do(line); got != want {
		c.t.Errorf("%s: %q, want %q", line, got, want)
	}
}

func (c *testClient) wantPrefix(line, want string) {
	c.t.Helper()
	if got := c.do(line); !strings.HasPrefix(got, want) {
		c.t.Errorf("%s: %q, want %q…", line, got, want)
	}
}

// wantHours checks a time to live. It rounds, since time passes while the test runs.
func (c *testClient) wantHours(key string, hours int) {
	c.t.Helper()
	got := c.do("TTL " + key)
	if seconds, err := strconv.Atoi(strings.TrimPrefix(got, ":")); err != nil || (seconds+1800)/3600 != hours {
		c.t.Errorf("TTL %s: %q, want %d hours", key, got, hours)
	}
}

// ended fails the test unless the server has closed the connection.
func (c *testClient) ended() {
	c.t.Helper()
	if b, err := c.in.ReadByte(); err != io.EOF {
		c.t.Errorf("read %q, %v; want the end of the connection", b, err)
	}
}

func bulks(args ...string) string { return string(redis.Command(args...)) }

func newTestReader(src io.Reader) *wire.Reader {
	return &wire.Reader{Reader: stream.Reader{Src: src, Arm: func(bool) error { return nil }}}
}

// noReplicas is a node without replicas, whose leaders grant nothing.
type noReplicas struct{}

func (noReplicas) Applied(uint64) uint64  { return 0 }
func (noReplicas) NewReservation() uint64 { return 1 }
func (noReplicas) Stamp([][]byte) uint64  { return 0 }
func (noReplicas) Release(_, _ uint64)    {}
func (noReplicas) Lost(uint64) bool       { return false }
func (noReplicas) Touch([]byte)           {}

func (noReplicas) View(context.Context, uint64, []byte, uint64, int64, func(op.GroupView)) bool {
	return false
}

func (noReplicas) Reserve(context.Context, uint64, uint64, [][]byte, time.Duration) (uint64, bool) {
	return 0, false
}

func (noReplicas) CountDatabases(context.Context, uint64, bool, uint64, int, int) ([]clusterop.DatabaseCount, bool) {
	return nil, false
}

func (noReplicas) Behind(context.Context, []uint64) map[string]bool { return nil }

func (noReplicas) Stored(context.Context, uint64, uint64, []string, int) int { return 0 }

func (noReplicas) Offsets(context.Context, []string) (map[string]uint64, map[string]time.Duration) {
	return nil, nil
}

func (noReplicas) OffsetsIn(context.Context, []uint64, []string) (map[string]uint64, map[string]time.Duration) {
	return nil, nil
}

// idleSeconds is a SettingStore in which CONFIG SET has saved a timeout.
type idleSeconds int64

func (s idleSeconds) Load(name string) (int64, bool) { return int64(s), name == "timeout" }
func (idleSeconds) Save(string, int64) error         { return nil }
