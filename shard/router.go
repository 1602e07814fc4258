package shard

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// This file decides who serves a request, by the class of its operation:
//
//   - A read goes to group.read, a write to group.write, if this node has a replica of the group.
//   - A transaction over several groups goes to a coordinator.
//   - A cluster operation goes to the meta group's leader, or to all nodes.
//
// If another node must serve the request, the error names that node.

// Serve answers a client's request through reply. It does not block: if an answer takes time,
// another goroutine gives it. Before Start it refuses all requests. So does a node that has joined
// and is not in its own map yet: it would show clients an empty or old cluster.
func (n *Node) Serve(req op.Request, reply op.Replier) {
	if n.meta.Load() == nil || n.MapEpoch() < n.cluster.joined {
		reply.Reply(op.Fail(op.Unavailable("%s", n.awaited())))
		return
	}
	if op.SpecOf(req.Op.Code()).Class == op.ClassPart {
		reply.Reply(op.Fail(op.Invalid("code", "%s is between nodes only", req.Op.Code())))
		return
	}
	if req.Untrusted {
		n.checkFence(req, req.Op.(op.Fenced), reply)
	} else if req.Level == op.Fresh { // this node may ask another one for the client
		n.Answer(req, reply)
	} else {
		n.serve(req, reply)
	}
}

// Answer serves a request of this node itself: from its fronts, or from its coordinator. It works
// like Serve, but also answers linearizable reads for which it must ask another node.
func (n *Node) Answer(req op.Request, reply op.Replier) {
	if n.meta.Load() == nil {
		reply.Reply(op.Fail(op.Unavailable("%s", n.awaited())))
		return
	}
	o, reads := req.Op.(op.Read)
	m := n.cluster.current.Load()
	if !reads || !showsLatest(req.Level) || m.Epoch == 0 || admit(m, req) != nil {
		n.serve(req, reply)
		return
	}
	g, err := n.route(m, o)
	if req.Level == op.Fresh {
		if err == nil && g.readFresh(o, reply) {
			return
		}
		if err == nil || m.FeatureLevel < op.Readers { // else a neighbour may answer, see askNeighbour
			req.Level = op.Linearizable
		}
	}
	switch {
	case err == nil && g.replica.Leads():
		g.read(o, req.Level, req.Bound, reply)
	case err == nil, err.Next() == op.AskElsewhere:
		n.reader.remote(m.GroupOf(o.Slot(0))).add(remoteRead{req: req, reply: reply})
	default:
		reply.Reply(op.Fail(err))
	}
}

// admit checks a request against the cluster's limits.
func admit(m *placement.Map, req op.Request) *op.Error {
	if err := req.Check(); err != nil {
		return err
	}
	if o, ok := req.Op.(op.Follow); ok && o.Prefix && req.Epoch < m.Divided {
		return &op.Error{Kind: op.KindWrongNode, Epoch: m.Epoch, Message: "the map is too old to know all groups of the prefix"}
	}
	if routed, ok := req.Op.(op.Routed); ok && req.Epoch < m.Divided {
		for i := range routed.NumSlots() {
			if movedSince(m, req.Epoch, routed.Slot(i)) {
				return &op.Error{Kind: op.KindWrongNode, Epoch: m.Epoch, Message: "a key has moved to another group"}
			}
		}
	}
	return op.Check(req.Op, op.Limits{MaxValue: maxValue(m), Features: m.FeatureLevel})
}

// movedSince reports whether a split may have moved a slot after an epoch. A caller with that epoch's map would mistake the new
// group's indexes for the old group's. Its keys may also belong to several groups now. Epoch 0 means that the caller has no map.
func movedSince(m *placement.Map, epoch uint64, slot uint16) bool {
	if epoch == 0 || epoch >= m.Divided {
		return false
	}
	g, _ := m.Group(m.GroupOf(slot))
	return g.Parent != 0
}

// serve is Serve, also for requests from other nodes.
func (n *Node) serve(req op.Request, reply op.Replier) {
	m := n.cluster.current.Load()
	if err := admit(m, req); err != nil {
		reply.Reply(op.Fail(err))
		return
	}
	switch op.SpecOf(req.Op.Code()).Class {
	case op.ClassRead:
		o := req.Op.(op.Read)
		g, err := n.route(m, o)
		if err == nil {
			g.read(o, req.Level, req.Bound, reply)
			return
		}
		if err.Next() == op.AskElsewhere && !showsLatest(req.Level) {
			err.Node = cmp.Or(n.reader.neighbour(m, m.GroupOf(o.Slot(0))), err.Node)
		}
		reply.Reply(op.Fail(err))
	case op.ClassWrite, op.ClassPart:
		if o, ok := req.Op.(op.Txn); ok && o.Spans() {
			n.serveTxn(m, o, reply)
			return
		}
		if g, err := n.route(m, req.Op.(op.Write)); err != nil {
			reply.Reply(op.Fail(err))
		} else if req.Level != op.Fresh || !g.answerIdle(req.Op, reply) {
			g.write(req, reply)
		}
	case op.ClassCluster:
		n.admin.serve(req, reply)
	default:
		reply.Reply(op.Fail(op.Invalid("code", "%s is for a group's leader only", req.Op.Code())))
	}
}

func maxValue(m *placement.Map) int {
	if m.Epoch == 0 {
		return op.MaxValueLimit
	}
	return int(m.Settings.MaxValueBytes)
}

// route returns the group of an operation's slots, if this node serves it.
func (n *Node) route(m *placement.Map, o op.Routed) (*group, *op.Error) {
	if m.Epoch == 0 {
		return nil, op.Unavailable("%s", n.health.Trouble(meta.Group))
	}
	id, err := groupOf(m, o)
	if err != nil {
		return nil, err
	}
	if g := n.replicas.group(id); g != nil {
		return g, nil
	}
	return nil, servedBy(m, id, n.cfg.ID)
}

// groupOf returns the group that owns all slots of an operation.
func groupOf(m *placement.Map, o op.Routed) (uint64, *op.Error) {
	slots := o.NumSlots()
	if slots == 0 {
		return 0, op.Invalid("keys", "there are none")
	}
	id := m.GroupOf(o.Slot(0))
	for i := 1; i < slots; i++ {
		if m.GroupOf(o.Slot(i)) != id {
			return 0, op.Invalid("keys", "belong to more than one group; send one operation per group")
		}
	}
	return id, nil
}

// servedBy returns the error for a group that this node does not serve. It names a node that does.
func servedBy(m *placement.Map, id uint64, self string) *op.Error {
	err := &op.Error{Kind: op.KindWrongNode, Epoch: m.Epoch, Message: "this node does not serve the key's group"}
	g, _ := m.Group(id)
	for _, r := range g.Replicas {
		if r.Node != self {
			err.Node = r.Node
			break
		}
	}
	return err
}

// admin serves cluster operations.
type admin struct {
	self       string
	ctx        context.Context // ends with the node
	log        *slog.Logger
	store      Store
	peers      *peerClient
	health     *health.Monitor
	master     *Master
	do         Do
	current    func() *placement.Map
	meta       func() *metaReplica
	group      func(id uint64) *group // nil if there is no replica here
	leader     func(group uint64) string
	changeMap  func(context.Context, meta.Command) meta.Result
	statuses   func(ctx context.Context, nodes []string) []op.NodeStatus
	ask        func(ctx context.Context, node string, kind callKind, q, a any) error
	fetchCopy  func(context.Context, op.ReadSaved) (savedPart, error)
	save       func(context.Context, placement.Map) op.Result
	restore    func(context.Context, op.Restore) op.Result
	ownHotKeys func() op.NodeHotKeys // may be nil

	running tasks.Group
	refusal atomic.Int64 // ns since the Unix epoch: when a refused change was last logged
}

// serve answers a cluster operation, on a goroutine of its own unless it takes no time.
func (a *admin) serve(req op.Request, reply op.Replier) {
	if op.Has(req.Op, op.AtOnce) {
		reply.Reply(a.run(a.ctx, req.Op))
		return
	}
	started := a.running.Start(func() {
		ctx, cancel := context.WithTimeout(a.ctx, 2*writeTimeout)
		defer cancel()
		res := a.run(ctx, req.Op)
		a.logChange(req, res.Err)
		reply.Reply(res)
	})
	if !started {
		reply.Reply(op.Fail(op.Unavailable("%d cluster operations are in progress, the limit, or the node is stopping", maxClusterOps)))
	}
}

func (a *admin) run(ctx context.Context, o op.Op) op.Result {
	switch o := o.(type) {
	case op.Hello:
		return a.hello(o)
	case op.ClusterMap:
		if m := *a.current(); m.Epoch > o.Epoch {
			return op.Result{Detail: op.EncodeDetail(m.Public())}
		}
		return op.Result{}
	case op.Status:
		nodes := []string{a.self}
		if o.All {
			nodes = meta.NodeIDs(*a.current())
		}
		return op.Result{Detail: op.EncodeDetail(a.statuses(ctx, nodes))}
	case op.HotKeys:
		return op.Result{Detail: op.EncodeDetail(a.allHotKeys(ctx))}
	case op.Transfer:
		p := a.routeTransfer(ctx, o)
		return op.Result{Err: p.Err(), Version: p.Epoch, Detail: op.EncodeDetail(p.Leader)}
	case op.Upgrade:
		return a.upgrade(ctx)
	case op.Save:
		return a.save(ctx, *a.current())
	case op.ReadSaved:
		part, err := a.fetchCopy(ctx, o)
		if err != nil {
			return op.Fail(op.Unavailable("%s, which has this part of the backup, does not answer: %v", o.Node, err))
		}
		return part.result()
	case op.Restore:
		return a.restore(ctx, o)
	case op.SetUser:
		return a.setUser(ctx, o, nil)
	case op.ChangeUser:
		return a.setUser(ctx, o.SetUser, &o.Before)
	case op.Invite:
		return a.invite(ctx, o)
	case op.Accept:
		return a.accept(ctx, o)
	case op.Revoke:
		return a.spread(ctx, meta.Command{Distrust: &placement.Certificate{Serial: o.Serial, Ends: o.Ends}})
	case op.ListUsers:
		return op.Result{Detail: op.EncodeDetail(accountsOf(*a.current()))}
	case op.History:
		return op.Result{Detail: op.EncodeDetail(a.meta().state.EventsAfter(o.After))}
	case op.SetNode:
		return a.setNode(ctx, o)
	case op.Recover:
		return a.recoverGroup(ctx, o)
	case op.SetGroups:
		return a.changeMap(ctx, meta.Command{Groups: o.Number}).OpResult()
	case op.SetReaders:
		return a.changeMap(ctx, meta.Command{Readers: &placement.ZoneReaders{Zone: o.Zone, Count: int(o.Count)}}).OpResult()
	case op.Pin:
		return a.changeMap(ctx, meta.Command{Pin: &meta.Pin{Key: o.Key, End: o.End}}).OpResult()
	case op.SetRule:
		return a.awaitSettings(ctx, a.changeMap(ctx, meta.Command{Rule: &o}))
	case op.BeginFlush:
		p := a.changeMap(ctx, meta.Command{Flush: &o})
		return op.Result{Err: p.Err(), Detail: op.EncodeDetail(p.Rules)}
	case op.SetConfig:
		p := a.meta().change(ctx, meta.Command{Setting: &meta.Setting{Name: o.Name, Value: o.Value}})
		if o.Name == "maxmemory-policy" {
			return a.awaitSettings(ctx, p)
		}
		return p.OpResult()
	}
	return op.Fail(op.Invalid("code", "%s is not served", o.Code()))
}

func (a *admin) hello(o op.Hello) op.Result {
	cluster := a.store.Identity().Cluster
	if o.Cluster != "" && o.Cluster != cluster {
		return op.Fail(op.Invalid("cluster", "this node belongs to cluster %q, not to %q", cluster, o.Cluster))
	}
	return op.Result{Detail: op.EncodeDetail(op.Greeting{Cluster: cluster, Node: a.self, Epoch: a.current().Epoch})}
}

// routeTransfer sends a transfer to the leader of the group.
func (a *admin) routeTransfer(ctx context.Context, o op.Transfer) meta.Result {
	placed, ok := a.current().Group(o.Group)
	if !ok {
		return meta.Failed(op.Invalid("group", "%d does not exist", o.Group))
	}
	if o.To != "" && !slices.Contains(meta.NodesOf(placed), o.To) {
		return meta.Failed(op.Invalid("to", "%q has no vote in group %d", o.To, o.Group))
	}
	if why := a.health.ProblemOf(o.Group); why != "" { // answer at once: the caller repeats the request while it has time
		return meta.Failed(op.Unavailable("%s", why))
	}
	leader := a.leaderOf(ctx, placed)
	switch leader {
	case "":
		return meta.Failed(op.Unavailable("%s", a.health.Trouble(o.Group)))
	case a.self:
		return a.transferHere(ctx, o)
	}
	return a.peers.change(ctx, leader, callTransfer, o)
}

// leaderOf returns the node that leads a group, as far as its replicas know.
func (a *admin) leaderOf(ctx context.Context, placed placement.Group) string {
	if leader := a.leader(placed.ID); leader != "" {
		return leader
	}
	for _, status := range a.statuses(ctx, meta.NodesOf(placed)) {
		if health.ReplicaIn(status, placed.ID).Role == health.RoleLeader {
			return status.Node
		}
	}
	return ""
}

// maxTxns is how many transactions a node coordinates at once.
const maxTxns = 1024

// serveTxn coordinates a transaction that has an id. It runs on its own goroutine.
func (n *Node) serveTxn(m *placement.Map, o op.Txn, reply op.Replier) {
	if m.Epoch == 0 {
		reply.Reply(op.Fail(op.Unavailable("%s", n.health.Trouble(meta.Group))))
		return
	}
	if why := n.health.LostGroup(m, o); why != "" {
		reply.Reply(op.Fail(op.Unavailable("%s", why)))
		return
	}
	if !n.txns.Start(func() { reply.Reply(n.coordinator.Run(m, o)) }) {
		reply.Reply(op.Fail(op.Unavailable("%d transactions are in progress, the limit, or the node is stopping", maxTxns)))
	}
}
