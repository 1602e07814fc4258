package shard

import (
	"cmp"

	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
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
	m := n.cluster.current()
	if !reads || !showsLatest(req.Level) || m.Epoch == 0 || admit(m, req) != nil {
		n.serve(req, reply)
		return
	}
	r, err := n.route(m, o)
	if req.Level == op.Fresh {
		if err == nil && r.reads.readFresh(o, reply) {
			return
		}
		if err == nil || !compat.At(m.FeatureLevel).Readers { // else a neighbour may answer, see askNeighbour
			req.Level = op.Linearizable
		}
	}
	switch {
	case err == nil && r.group.replica.Leads():
		r.reads.read(o, req.Level, req.Bound, reply)
	case err == nil, err.Next() == op.AskElsewhere:
		if r == nil {
			n.forwarder.sent.Add(requestsIn(o))
		}
		n.reader.readRemotely(m.GroupOf(m.Hash.SlotAt(o, 0)), req, reply)
	default:
		reply.Reply(op.Fail(err))
	}
}

// admit checks a request against the cluster's limits.
func admit(m *placement.Map, req op.Request) *op.Error {
	if err := req.Check(); err != nil {
		return err
	}
	if len(req.Raw) > op.MaxMessage && op.WriteSize(req.Op) > op.MaxValueLimit && !spansGroups(req.Op) {
		return op.Invalid("request", "has %d bytes; the limit is %d, unless it is a transaction", len(req.Raw), op.MaxMessage)
	}
	if m.Archive.AwaitsRestore && mustAwaitRestore(req.Op) {
		return errAwaitsRestore()
	}
	if o, ok := req.Op.(op.Follow); ok && o.Prefix && req.Epoch < m.Divided {
		return &op.Error{Kind: op.KindWrongNode, Epoch: m.Epoch, Message: "the map is too old to know all groups of the prefix"}
	}
	if routed, ok := req.Op.(op.Routed); ok && req.Epoch < m.Divided {
		for i := range routed.NumSlots() {
			if movedSince(m, req.Epoch, m.Hash.SlotAt(routed, i)) {
				return &op.Error{Kind: op.KindWrongNode, Epoch: m.Epoch, Message: "a key has moved to another group"}
			}
		}
	}
	return op.Check(req.Op, op.Limits{MaxValue: maxValue(m), Features: m.FeatureLevel, Hash: m.Hash})
}

func spansGroups(o op.Op) bool {
	txn, ok := o.(op.Txn)
	return ok && txn.Spans()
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
	m := n.cluster.current()
	if err := admit(m, req); err != nil {
		reply.Reply(op.Fail(err))
		return
	}
	switch op.SpecOf(req.Op.Code()).Class {
	case op.ClassRead:
		o := req.Op.(op.Read)
		r, err := n.route(m, o)
		if err == nil {
			r.reads.read(o, req.Level, req.Bound, reply)
			return
		}
		if err.Next() == op.AskElsewhere && !showsLatest(req.Level) && op.PatienceOf(o) == 0 {
			err.Node = cmp.Or(n.reader.neighbour(m, m.GroupOf(m.Hash.SlotAt(o, 0))), err.Node)
		}
		reply.Reply(op.Fail(err))
	case op.ClassWrite, op.ClassPart:
		if o, ok := req.Op.(op.Txn); ok && o.Spans() {
			n.serveTxn(m, o, reply)
			return
		}
		if r, err := n.route(m, req.Op.(op.Write)); err != nil {
			reply.Reply(op.Fail(err))
		} else if req.Level != op.Fresh || !r.reads.answerIdle(req.Op, reply) {
			r.writer.write(req, reply)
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

// route returns the replica for an operation's slots, if this node serves it.
func (n *Node) route(m *placement.Map, o op.Routed) (*hostedReplica, *op.Error) {
	if m.Epoch == 0 {
		return nil, op.Unavailable("%s", n.health.Trouble(meta.Group))
	}
	id, err := groupOf(m, o)
	if err != nil {
		return nil, err
	}
	if r := n.replicas.serving(id); r != nil {
		return r, nil
	}
	return nil, n.leaders.redirect(m, id)
}

// groupOf returns the group that owns all slots of an operation.
func groupOf(m *placement.Map, o op.Routed) (uint64, *op.Error) {
	slots := o.NumSlots()
	if slots == 0 {
		return 0, op.Invalid("keys", "there are none")
	}
	id := m.GroupOf(m.Hash.SlotAt(o, 0))
	if len(m.Groups) == 1 {
		return id, nil
	}
	for i := 1; i < slots; i++ {
		if m.GroupOf(m.Hash.SlotAt(o, i)) != id {
			return 0, op.Invalid("keys", "belong to more than one group; send one operation per group")
		}
	}
	return id, nil
}

// maxTxns is how many transactions a node coordinates at once.
const maxTxns = 1024

// serveTxn coordinates a transaction that has an id. It runs on its own goroutine.
func (n *Node) serveTxn(m *placement.Map, o op.Txn, reply op.Replier) {
	if m.Epoch == 0 {
		reply.Reply(op.Fail(op.Unavailable("%s", n.health.Trouble(meta.Group))))
		return
	}
	for i := 0; n.majorities.AnyLost() && i < o.NumSlots(); i++ { // before it locks keys in the other groups
		if err := n.majorities.Refusal(m.GroupOf(m.Hash.SlotAt(o, i))); err != nil {
			reply.Reply(op.Fail(err))
			return
		}
	}
	if !n.txns.Start(func() { reply.Reply(n.coordinate(m, o)) }) {
		reply.Reply(op.Fail(op.Unavailable("%d transactions are in progress, the limit, or the node is stopping", maxTxns)))
	}
}
