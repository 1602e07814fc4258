package httpapi

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/onenode"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/caller"
)

// testNode is a node whose requests a test can watch, and refuse.
type testNode struct {
	*onenode.Node // its Do asks the node past the test
	first         atomic.Pointer[func(op.Request) *op.Error]
	lookedUp      atomic.Int64
}

func newTestNode(t *testing.T) *testNode {
	t.Helper()
	n := &testNode{Node: onenode.New(t)}
	n.Start(within(t, n.Node).DoPart)
	return n
}

// meet has f look at each request of a front from now on, but those that open sessions. An error
// that it returns is the answer.
func (n *testNode) meet(f func(op.Request) *op.Error) { n.first.Store(&f) }

// silence is no answer.
var silence = new(op.Error)

func (n *testNode) Answer(req op.Request, reply op.Replier) {
	if f := n.first.Load(); f != nil && req.Op.Code() != op.CodeOpenSessionFor {
		if err := (*f)(req); err == silence {
			return
		} else if err != nil {
			reply.Reply(op.Fail(err))
			return
		}
	}
	n.Node.Answer(req, reply)
}

// LookUp answers nothing while a test looks at the requests.
func (n *testNode) LookUp(asked []op.Lookup, answer func(int, *op.Result) bool) int {
	if n.first.Load() != nil {
		return 0
	}
	answered := n.Shard.Front().LookUp(asked, answer)
	n.lookedUp.Add(int64(answered))
	return answered
}

// beforeWrites calls f before each write.
func (n *testNode) beforeWrites(f func()) {
	n.meet(func(req op.Request) *op.Error {
		if op.Has(req.Op, op.Numbered) {
			f()
		}
		return nil
	})
}

// countTxns counts the transactions from now on.
func (n *testNode) countTxns() *atomic.Int64 {
	var count atomic.Int64
	n.meet(func(req op.Request) *op.Error {
		if req.Op.Code() == op.CodeTxn {
			count.Add(1)
		}
		return nil
	})
	return &count
}

// idleNode has a cluster that nobody asks for anything.
type idleNode struct{ caller.Host }

func (idleNode) ID() string               { return "n1" }
func (idleNode) Starting() error          { return nil }
func (idleNode) Users() *access.Directory { return access.Open() }
func (idleNode) MapEpoch() uint64         { return 0 }
func (idleNode) Map() placement.Map       { return placement.Map{Cluster: "c"} }

// formingNode waits for others to form a cluster with it.
type formingNode struct{ idleNode }

func (formingNode) Map() placement.Map { return placement.Map{} }
func (formingNode) Starting() error    { return errors.New("n1 waits for n2") }
