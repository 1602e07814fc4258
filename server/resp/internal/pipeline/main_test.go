package pipeline

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/integration/testkit/onenode"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/delivery"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
	"github.com/ringraft/ringraft/server/resp/internal/waiting"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newTestCatalog() *command.Catalog {
	specs := []*command.Spec{{Name: "exec"}}
	for _, spec := range command.Table() {
		specs = append(specs, &spec)
	}
	return command.NewCatalog(specs)
}

// rig is a front on a real node. It records the writes that reach the node, and the messages that are published.
type rig struct {
	*onenode.Node
	t     *testing.T
	front *Front

	mu       sync.Mutex
	events   []string  // the codes of writes, and "publish"
	failure  *op.Error // the answer to all writes; nil: they are done
	gathered []func()  // see gather
	awaited  int
}

func newRig(t *testing.T) *rig {
	r := &rig{Node: onenode.New(t), t: t}
	own := caller.Within(r.Node, 5*time.Second)
	cluster := caller.Within(r, 5*time.Second)
	t.Cleanup(func() { _ = errors.Join(cluster.Close(), own.Close()) })
	r.Start(own.DoPart)
	ctx := t.Context()
	publish := func(_ context.Context, messages ...pubsub.Message) []pubsub.Answer {
		r.note("publish")
		return make([]pubsub.Answer, len(messages))
	}
	r.front = NewFront(Config{
		Cluster: cluster, Node: r, Leader: r, Replicas: r.Shard.Replicas(), Catalog: newTestCatalog(), Stats: new(stats.Counters), MaxReply: 64 << 20,
		Limiter: NewLimiter(slog.Default(), time.Minute, time.Minute), Queues: waiting.New(ctx, r, nil, cluster),
		Deliveries: delivery.NewTracker(ctx, r, cluster), Publish: publish,
		Executor: exec.New(ctx, exec.Config{
			Cluster: cluster, Replicas: r.Shard.Replicas(), Clock: r.Now, Timeout: 5 * time.Second,
			Publish: func(context.Context, []exec.Message) { r.note("publish") },
		}),
	})
	r.connect(access.System).run("SET {t}warm 1") // opens the node's session
	r.takeEvents()
	return r
}

func (r *rig) note(event string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, event)
}

func (r *rig) takeEvents() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	events := r.events
	r.events = nil
	return strings.Join(events, " ")
}

func (r *rig) failWrites(err *op.Error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failure = err
}

func (r *rig) Answer(req op.Request, reply op.Replier) {
	if op.Has(req.Op, op.ReadOnly) || req.Op.Code() == op.CodeOpenSessionFor {
		r.Node.Answer(req, reply)
		return
	}
	r.note(req.Op.Code().String())
	r.mu.Lock()
	failure := r.failure
	r.mu.Unlock()
	if failure != nil {
		reply.Reply(op.Fail(failure))
		return
	}
	r.Node.Answer(req, reply)
}

// gather holds the next commit back until n calls have joined it.
func (r *rig) gather(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.awaited = n
}

func (r *rig) BeforeCommit(write func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.gathered = append(r.gathered, write)
	if len(r.gathered) < r.awaited {
		return
	}
	for _, write := range r.gathered {
		r.Node.BeforeCommit(write)
	}
	r.gathered = nil
	r.awaited = 0
}

// testConn is a connection without a socket. It knows no scripts and no handlers.
type testConn struct {
	command.Client
	*Pipeline
}

func (c *testConn) User() *access.User                            { return c.session.User() }
func (c *testConn) Find(name []byte) *command.Spec                { return c.front.Catalog.Find(name) }
func (c *testConn) NewReply(proto int) wire.Reply                 { return c.Pipeline.NewReply(proto) }
func (c *testConn) AwaitPause()                                   {}
func (c *testConn) ServesReads([]byte) bool                       { return true }
func (c *testConn) Admits(*command.Spec) bool                     { return true }
func (c *testConn) StepEnded()                                    {}
func (c *testConn) Redirect([]byte) error                         { return nil }
func (c *testConn) HasInput() bool                                { return false }
func (c *testConn) Wake()                                         {}
func (c *testConn) WillRead(command.Request)                      {}
func (c *testConn) Receivers(context.Context, bool, []byte) int64 { return 0 }
func (c *testConn) Uptime() time.Duration                         { return 0 }

func (c *testConn) Record(*command.Request, []command.Request, int, stats.Timing) {
}

type idleWriter struct{}

func (idleWriter) Flush()  {}
func (idleWriter) Signal() {}

func newTestReplies() *Replies {
	return NewReplies(RepliesConfig{
		Writer: idleWriter{}, Pieces: new(stream.Pieces), Sent: new(stats.Total), Limit: 64 << 20, HangsUpOn: func(error) bool { return false },
	})
}

func drain(q *Replies) string {
	var all strings.Builder
	for part, _ := q.Take(nil); len(part) > 0; part, _ = q.Take(nil) {
		all.Write(part)
	}
	return strings.TrimSpace(strings.ReplaceAll(all.String(), "\r\n", " "))
}

func (r *rig) connect(user *access.User) *testConn {
	limit := session.NewTimeLimit(r.t.Context(), 5*time.Second, func() {})
	s := session.New(1, budget.New(1<<30).Open(nil), limit, user, session.Defaults{Level: op.Fresh})
	s.Stats = r.front.Stats
	c := new(testConn)
	c.Pipeline = r.front.NewPipeline(c, s, newTestReplies(), r.front.Deliveries.NewLedger(func() int { return -1 }, func() {}))
	return c
}

// run feeds the pipeline commands that are separated by semicolons, and returns their replies with spaces for line ends.
func (c *testConn) run(commands string) string {
	var sent strings.Builder
	for line := range strings.SplitSeq(strings.TrimSuffix(commands, ";"), ";") {
		sent.WriteString(bulks(strings.Fields(line)...))
	}
	in := newTestReader(strings.NewReader(sent.String()))
	for args, err := in.Next(); err == nil; args, err = in.Next() {
		q := command.Request{Spec: c.Find(args[0]), Args: args[1:], Now: c.front.Node.Now(), MaxValue: op.DefaultMaxValue}
		switch name := string(args[0]); {
		case name == "PING":
			c.AddReply([]byte("+PONG\r\n"))
		case name == "MULTI":
			c.session.BeginMulti()
		case name == "EXEC":
			c.AddTransaction(q, c.session.EndMulti(), Data)
		case c.session.InMulti():
			_ = c.session.Queue(q) // the tests stay within the limits
		default:
			c.Add(q, in.Size, Data, false)
		}
	}
	c.Flush()
	return drain(c.replies)
}

func bulks(args ...string) string {
	var r wire.Reply
	r.Array(len(args))
	r.Texts(args...)
	return string(r.B)
}

func newTestReader(src io.Reader) *wire.Reader {
	return &wire.Reader{Reader: stream.Reader{Src: src, Arm: func(bool) error { return nil }}}
}

func (*rig) HasSpareProcessors() bool { return true }
