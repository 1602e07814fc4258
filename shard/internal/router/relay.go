package router

import (
	"context"

	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/shard/internal/forward"
	"github.com/ringraft/ringraft/shard/internal/reads"
	"github.com/ringraft/ringraft/shard/internal/routing"
)

// This file passes the request of a native client to a leader that the client does not reach. See docs/decisions/0012-sessions.md.
//
//   - The node makes one attempt, with the client's own session and number. The client retries, and its session applies the write once.
//   - The leader gets an ordinary forwarded request, so it never passes the request on.
//   - The client's connection has checked the user's rights. Only the leader can check who owns the session.

const (
	// maxRelays is how many requests a node relays at once. It leaves the leader room for the calls of Redis clients.
	maxRelays = forward.MaxCalls / 2
	// maxRelayWaits is the same for reads that wait for a change.
	maxRelayWaits = 4096
)

// relay serves a request with op.Request.Relay.
func (rt *Router) relay(req op.Request, reply op.Replier) {
	req.Relay = false
	_, isRead := req.Op.(op.Read)
	if isRead {
		req.Owner = 0 // it has no session
	}
	leader, leadership := rt.relayTarget(req)
	if leader == "" || isRead && reads.ShowsLatest(req.Level) { // Answer shares one call among such reads
		rt.Answer(req, reply)
		return
	}
	calls := &rt.relays
	if op.PatienceOf(req.Op) > 0 {
		calls = &rt.relayWaits
	}
	started := calls.Start(func() { reply.Reply(rt.askLeader(leader, leadership, req, origin.OfReplier(reply))) })
	if !started {
		reply.Reply(op.Fail(op.Unavailable("%d requests are being relayed to leaders, the limit, or the node is stopping", calls.Max)))
	}
}

// relayTarget returns the leader of a request's group. It returns "" if this node must serve or refuse the request itself.
func (rt *Router) relayTarget(req op.Request) (leader string, leadership context.Context) {
	m := rt.cfg.Cluster.Map()
	o, routed := req.Op.(op.Routed)
	txn, _ := req.Op.(txnop.Txn)
	class := op.SpecOf(req.Op.Code()).Class
	switch {
	case class != op.ClassRead && class != op.ClassWrite, !routed, txn.Spans():
		return "", nil
	case m.Epoch == 0, routing.Admit(m, req) != nil:
		return "", nil
	case req.Owner != 0 && !compat.At(m.FeatureLevel).RelayedOwners:
		return "", nil
	}
	group, err := routing.GroupOf(m, o)
	if err != nil {
		return "", nil
	}
	leader, leadership = rt.cfg.Leaders.Of(group)
	if leader == "" || leader == rt.cfg.Self || leadership.Err() != nil || !rt.cfg.Leaders.Reachable(leader) {
		return "", nil
	}
	return leader, leadership
}

// askLeader forwards a request. If the client can repeat it, the wait ends with the leadership, since the former leader may be silent.
func (rt *Router) askLeader(leader string, leadership context.Context, req op.Request, client origin.Origin) op.Result {
	readOnly := op.Has(req.Op, op.ReadOnly)
	if !readOnly && origin.Check(client, origin.Attempt{}).Refuses() {
		return op.Fail(origin.Abandoned.Err())
	}
	ctx := origin.With(rt.cfg.Context, client)
	if readOnly || req.Session != 0 || op.Has(req.Op, op.Repeatable) {
		var cancel context.CancelFunc
		ctx, cancel = routing.WhileLeader(ctx, leadership)
		defer cancel()
	}
	return rt.cfg.Forwarder.Forward(ctx, leader, req)
}
