package router

import (
	"cmp"
	"context"
	"errors"

	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/health"
	"github.com/ringraft/ringraft/shard/internal/admin"
	"github.com/ringraft/ringraft/shard/internal/forward"
	"github.com/ringraft/ringraft/shard/internal/hosting"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/metagroup"
	"github.com/ringraft/ringraft/shard/internal/reads"
	"github.com/ringraft/ringraft/shard/internal/routing"
	"github.com/ringraft/ringraft/shard/internal/txn"
)

// Config has the dependencies of [New]. All are required.
type Config struct {
	Self        string
	Context     context.Context // ends with the node
	Workers     *tasks.Workers
	IsOpen      func() bool   // the node has opened its replica of the meta group
	WhyStarting func() string // why it has not
	Do          txn.Do
	Cluster     *metagroup.View
	Replicas    *hosting.Table
	Leaders     *routing.Leaders
	Health      *health.Monitor
	Majorities  *health.MajorityWatch
	Reader      *reads.Reader
	Forwarder   *forward.Forwarder
	Coordinator *txn.Coordinator
	Admin       *admin.Server
}

// Router passes each request to the part that serves it. Any goroutine may use it.
type Router struct {
	cfg         Config
	txns        tasks.Group // the transactions that this node coordinates, at most maxTxns
	fenceChecks tasks.Group // at most maxFenceChecks
	relays      tasks.Group // at most maxRelays
	relayWaits  tasks.Group // at most maxRelayWaits
}

// New returns a router. Call AwaitRequests after the context has ended.
func New(cfg Config) *Router {
	return &Router{
		cfg:         cfg,
		txns:        tasks.Group{Max: maxTxns, Workers: cfg.Workers},
		fenceChecks: tasks.Group{Max: maxFenceChecks},
		relays:      tasks.Group{Max: maxRelays, Workers: cfg.Workers},
		relayWaits:  tasks.Group{Max: maxRelayWaits},
	}
}

// AwaitRequests waits for the requests that have a goroutine.
func (rt *Router) AwaitRequests() error {
	ctx := context.Background()
	return errors.Join(rt.txns.Close(ctx), rt.fenceChecks.Close(ctx), rt.relays.Close(ctx), rt.relayWaits.Close(ctx))
}

// Serve answers a client's request through reply. It does not block: if an answer takes time,
// another goroutine gives it. Before Start it refuses all requests. So does a node that has joined
// and is not in its own map yet: it would show clients an empty or old cluster.
func (rt *Router) Serve(req op.Request, reply op.Replier) {
	if !rt.cfg.IsOpen() || rt.cfg.Cluster.Map().Epoch < rt.cfg.Cluster.Joined {
		reply.Reply(op.Fail(op.Unavailable("%s", rt.cfg.WhyStarting())))
		return
	}
	if op.SpecOf(req.Op.Code()).Class == op.ClassPart {
		reply.Reply(op.Fail(op.Invalid("code", "%s is between nodes only", req.Op.Code())))
		return
	}
	switch {
	case req.Untrusted:
		rt.checkFence(req, req.Op.(txnop.Fenced), reply)
	case req.Relay:
		rt.relay(req, reply)
	case req.Level == op.Fresh: // this node may ask another one for the client
		rt.Answer(req, reply)
	default:
		rt.ServeHere(req, reply)
	}
}

// Answer serves a request of this node itself: from its fronts, or from its coordinator. It works
// like Serve, but also answers linearizable reads for which it must ask another node.
func (rt *Router) Answer(req op.Request, reply op.Replier) {
	if !rt.cfg.IsOpen() {
		reply.Reply(op.Fail(op.Unavailable("%s", rt.cfg.WhyStarting())))
		return
	}
	o, isRead := req.Op.(op.Read)
	m := rt.cfg.Cluster.Map()
	if !isRead || !reads.ShowsLatest(req.Level) || m.Epoch == 0 || routing.Admit(m, req) != nil {
		rt.ServeHere(req, reply)
		return
	}
	r, err := rt.route(m, o)
	if req.Level == op.Fresh {
		if err == nil && r.Reads.ReadFresh(o, req.NoTouch, reply) {
			return
		}
		if err == nil { // else a neighbour may answer, see askNeighbour
			req.Level = op.Linearizable
		}
	}
	switch {
	case err == nil && r.Group.Raft.Leads():
		r.Reads.Read(o, req.NoTouch, req.Level, req.Bound, reply)
	case err == nil, err.Next() == op.AskElsewhere:
		if r == nil {
			rt.cfg.Forwarder.Sent.Add(forward.RequestsIn(o))
		}
		rt.cfg.Reader.ReadRemotely(m.GroupOf(m.Hash.SlotAt(o, 0)), req, reply)
	default:
		reply.Reply(op.Fail(err))
	}
}

// ServeHere serves a request without the help of another node. The requests of other nodes arrive here.
func (rt *Router) ServeHere(req op.Request, reply op.Replier) {
	m := rt.cfg.Cluster.Map()
	if err := routing.Admit(m, req); err != nil {
		reply.Reply(op.Fail(err))
		return
	}
	switch op.SpecOf(req.Op.Code()).Class {
	case op.ClassRead:
		o := req.Op.(op.Read)
		r, err := rt.route(m, o)
		if err == nil {
			r.Reads.Read(o, req.NoTouch, req.Level, req.Bound, reply)
			return
		}
		if err.Next() == op.AskElsewhere && !reads.ShowsLatest(req.Level) && op.PatienceOf(o) == 0 {
			err.Node = cmp.Or(rt.cfg.Reader.Neighbour(m, m.GroupOf(m.Hash.SlotAt(o, 0))), err.Node)
		}
		reply.Reply(op.Fail(err))
	case op.ClassWrite, op.ClassPart:
		if o, ok := req.Op.(txnop.Txn); ok && o.Spans() {
			rt.serveTxn(m, o, reply)
			return
		}
		if r, err := rt.route(m, req.Op.(op.Write)); err != nil {
			reply.Reply(op.Fail(err))
		} else if req.Level != op.Fresh || !r.Reads.AnswerNoOp(req.Op, reply) {
			r.Writer.Write(req, reply)
		}
	case op.ClassCluster:
		rt.cfg.Admin.Serve(req, reply)
	default:
		reply.Reply(op.Fail(op.Invalid("code", "%s is for a group's leader only", req.Op.Code())))
	}
}

// route returns the replica for an operation's slots, if this node serves it.
func (rt *Router) route(m *placement.Map, o op.Routed) (*hosting.Replica, *op.Error) {
	if m.Epoch == 0 {
		return nil, op.Unavailable("%s", rt.cfg.Health.Trouble(meta.Group))
	}
	id, err := routing.GroupOf(m, o)
	if err != nil {
		return nil, err
	}
	if r := rt.cfg.Replicas.Serving(id); r != nil {
		return r, nil
	}
	return nil, rt.cfg.Leaders.Redirect(m, id)
}

// maxTxns is how many transactions a node coordinates at once.
const maxTxns = 1024

// serveTxn coordinates a transaction that has an id. It runs on its own goroutine.
func (rt *Router) serveTxn(m *placement.Map, o txnop.Txn, reply op.Replier) {
	if m.Epoch == 0 {
		reply.Reply(op.Fail(op.Unavailable("%s", rt.cfg.Health.Trouble(meta.Group))))
		return
	}
	for i := 0; rt.cfg.Majorities.AnyLost() && i < o.NumSlots(); i++ { // before it locks keys in the other groups
		if err := rt.cfg.Majorities.Refusal(m.GroupOf(m.Hash.SlotAt(o, i))); err != nil {
			reply.Reply(op.Fail(err))
			return
		}
	}
	if !rt.txns.Start(func() { reply.Reply(rt.coordinate(m, o, origin.OfReplier(reply))) }) {
		reply.Reply(op.Fail(op.Unavailable("%d transactions are in progress, the limit, or the node is stopping", maxTxns)))
	}
}
