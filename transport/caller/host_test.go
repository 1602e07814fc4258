package caller

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/onenode"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/placement"
)

// outcome is what becomes of one try at a request.
type outcome struct {
	lose   bool    // do nothing
	answer op.Kind // of the error that is answered; 0: what it came to
}

// testNode is a node, whose tries can go wrong.
type testNode struct {
	*onenode.Node
	meet   func(req op.Request) outcome // nil: all goes well
	opened atomic.Int64                 // sessions
}

func newTestNode(t *testing.T) *testNode {
	t.Helper()
	n := onenode.New(t)
	n.Start(nil) // the tests have no transactions
	return &testNode{Node: n}
}

func (n *testNode) Answer(req op.Request, reply op.Replier) { reply.Reply(n.try(req)) }

func (n *testNode) Forward(_ context.Context, _ string, req op.Request) op.Result { return n.try(req) }

// try carries out one try.
func (n *testNode) try(req op.Request) op.Result {
	if _, err := opcodec.DecodeRequest(req.AppendTo(nil)); err != nil {
		panic(err)
	}
	var out outcome
	if n.meet != nil {
		out = n.meet(req)
	}
	var res op.Result
	if !out.lose {
		if res = n.Do(req); req.Op.Code() == op.CodeOpenSessionFor && res.Err == nil {
			n.opened.Add(1)
		}
	}
	if out.answer != 0 {
		return op.Fail(&op.Error{Kind: out.answer, Message: "as the test wants it"})
	}
	return res
}

// script is a node, n4, that has no replica and sends all requests to n1, which answers with a
// function.
type script func(ctx context.Context, req op.Request) op.Result

func (f script) ID() string { return "n4" }

func (f script) Map() placement.Map { return threeNodes() }

// threeNodes returns the map of a cluster with one group on n1, n2 and n3.
var threeNodes = sync.OnceValue(func() placement.Map {
	var nodes []placement.Node
	for _, id := range []string{"n1", "n2", "n3"} {
		nodes = append(nodes, placement.Node{ID: id, Incarnation: id})
	}
	m, err := placement.New("c", nodes, 1, 3, placement.Settings{})
	if err != nil {
		panic(err) // it is always the same
	}
	return m
})

func (f script) Answer(_ op.Request, reply op.Replier) {
	reply.Reply(op.Fail(&op.Error{Kind: op.KindWrongNode, Node: "n1"}))
}

func (f script) Forward(ctx context.Context, _ string, req op.Request) op.Result { return f(ctx, req) }

func (f script) Bundle(string, uint64, op.Request, op.Replier) bool { return false }

func (f script) MapEpoch() uint64         { return 1 }
func (f script) Shown(uint64) uint64      { return math.MaxUint64 }
func (f script) Starting() error          { return nil }
func (f script) Users() *access.Directory { return access.Open() }
func (f script) Problem(uint64) string    { return "" }

func within(t testing.TB, host Host, timeout time.Duration) *Caller {
	t.Helper()
	c := Within(host, timeout)
	t.Cleanup(func() { _ = c.Close() }) // never fails
	return c
}

// resultChan is a Replier that keeps the result, but for its memory.
type resultChan chan op.Result

func (a resultChan) Reply(res op.Result) {
	copied, err := op.DecodeResult(res.AppendTo(nil))
	if err != nil {
		panic(err) // it was just encoded
	}
	a <- copied
}

// serve is Start, and waits for the answer.
func serve(c *Caller, o op.Op) op.Result {
	answer := make(resultChan, 1)
	c.Start(o, Options{}, answer)
	return <-answer
}

func addTo(key string) op.Add { return op.Add{Key: []byte(key), Delta: 1} }

// instantNode answers every request at once.
type instantNode struct{ script }

func (instantNode) Answer(_ op.Request, reply op.Replier) {
	reply.Reply(op.Result{Number: 1, Index: 1})
}

// BenchmarkStart is what a call costs beside the node's work.
func BenchmarkStart(b *testing.B) {
	c := within(b, instantNode{}, time.Minute)
	reply, opts := discard{}, Options{Level: op.Linearizable, Seen: new(Seen)}
	key := []byte("key:000001")
	for name, o := range map[string]op.Op{"set": op.Set{Key: key, Value: make([]byte, 128)}, "get": op.Get{Key: key}} {
		b.Run(name, func(b *testing.B) {
			c.Do(b.Context(), o, opts) // opens the session
			b.ReportAllocs()
			for b.Loop() {
				c.Start(o, opts, reply)
			}
		})
	}
}

type discard struct{}

func (discard) Reply(op.Result) {}

func (f script) WallTime() time.Time                     { return time.Now() }
func (f script) Reachable(string) bool                   { return true }
func (f script) Leader(uint16) (string, context.Context) { return "", context.Background() }

func (f script) WhileLeading(ctx context.Context, _ string, _ uint64, until time.Time) (context.Context, context.CancelFunc) {
	return context.WithDeadline(ctx, until)
}
