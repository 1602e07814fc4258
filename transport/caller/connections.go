package caller

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/backoff"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
)

// Conn is a connection to a node. The Do methods are those of [transport.Conn].
//
// [transport.Conn]: https://pkg.go.dev/github.com/ringraft/ringraft/transport#Conn
type Conn interface {
	Do(ctx context.Context, req *op.Request) (op.Result, error)
	DoUntil(ctx context.Context, until time.Time, req *op.Request) (op.Result, error)
	Pending() int   // requests without an answer, even if their callers have given up
	Awaited() int   // those whose callers still wait
	Joinable() bool // it is about to write, so a further request costs no system call
	Done() <-chan struct{}
	Close() error
}

// Ask sends an operation once, on one connection. The error is that of the connection, or else that of the answer.
func Ask(ctx context.Context, c Conn, o op.Op) (op.Result, error) {
	res, err := c.Do(ctx, &op.Request{Op: o})
	if err == nil && res.Err != nil {
		err = res.Err
	}
	return res, err
}

// Config says how to reach a cluster over the network. All fields but Zone and Trace are required.
type Config struct {
	// Endpoints are addresses of any nodes. The caller asks them for the cluster map, in this
	// order: at the start, and when no node in the map answers any more.
	Endpoints []string
	// Zone is where the caller is, or "". Reads that any replica can answer go to one in that zone, if it can be reached.
	Zone string
	// Connect opens a connection to an address within DialTimeout.
	Connect func(ctx context.Context, address string) (Conn, error)
	// DialTimeout is how long to wait for a connection to a node, with its greeting. It is also how
	// long a connection may stay silent while calls wait for it.
	DialTimeout time.Duration
	// RequestTimeout is the time limit of a call whose context has no deadline.
	RequestTimeout time.Duration
	// AttemptTimeout is how long to wait for one node before trying another, if the call can be
	// repeated. The second node gets as long. Each further node gets twice as long as the one
	// before.
	AttemptTimeout time.Duration
	// SessionTTL is how long the cluster keeps a session that writes nothing.
	SessionTTL time.Duration
	// ConnsPerNode is the maximum number of connections to one node.
	ConnsPerNode int
	Backoff      backoff.Backoff // between attempts
	Logger       *slog.Logger
	// Trace is called after each request to a node. nil: nothing is measured.
	Trace func(ctx context.Context, r Request)
}

// Request is a request to a node, for traces.
type Request struct {
	Operation string // such as "set"
	Node      string // its id
	Begun     time.Time
	Took      time.Duration
	Err       error // nil if the node has done it
	// Where the time of a slow write went: until the leader had put it into an entry, until a majority had the entry on disk, and until
	// it was applied. They are 0 for others.
	Queue, Log, Apply time.Duration
}

// trace reports an attempt.
func (a *call) trace(ctx context.Context, begun time.Time, res *op.Result, broken error) {
	r := Request{Operation: a.req.Op.Code().String(), Node: a.node.name(), Begun: begun, Took: time.Since(begun), Err: broken}
	if res.Err != nil {
		r.Err = res.Err
	}
	if !a.readOnly {
		at := clusterop.StagesOf(res)
		r.Queue, r.Log, r.Apply = time.Duration(at.Queue)*time.Microsecond, time.Duration(at.Log)*time.Microsecond, time.Duration(at.Apply)*time.Microsecond
	}
	a.caller.cfg.Trace(ctx, r)
}

// connections reach all nodes from outside the cluster.
type connections struct {
	caller    *Caller
	cfg       Config
	cluster   string            // id; "" until a node has been found
	refreshes tasks.Signal      // asks for a newer map
	foundAt   map[string]string // by endpoint: the id of the node that was last found there
	wg        sync.WaitGroup    // for refresh

	mu    sync.Mutex
	pools map[string]*pool // by node id; kept until close, also for nodes that have left
}

// Dial asks the endpoints for the cluster map, in their order. It returns a caller of that
// cluster. If no endpoint answers, the error gives the reason for each.
func Dial(ctx context.Context, cfg Config) (*Caller, error) {
	c := newCaller(cfg)
	n := &connections{
		caller: c, cfg: cfg,
		refreshes: tasks.NewSignal(),
		foundAt:   map[string]string{},
		pools:     map[string]*pool{},
	}
	c.network = n
	found, err := n.findNode(ctx)
	if err != nil {
		c.stop()
		return nil, err
	}
	n.cluster = found.cluster.Cluster
	n.adopt(found)
	t := c.table.Load()
	t.meta.presume(t.nodes[found.node]) // this node answers; others may hang
	n.wg.Go(n.refresh)
	return c, nil
}

// nodeOf returns the connections to a node, at its address in the map.
func (n *connections) nodeOf(at placement.Node) node {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.pools[at.ID]
	if p == nil {
		p = newPool(n, at.ID, at.Native)
		n.pools[at.ID] = p
	}
	p.moveTo(at.Native)
	return p
}

func (n *connections) close() {
	n.wg.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.pools {
		p.close()
	}
}
