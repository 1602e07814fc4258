package shard

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/internal/roster"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/health"
)

// This file says where a group's requests go. A replica on this node knows its leader, and the roster knows all others.
// See docs/decisions/0090-order-of-pipelines.md.

// leadersConfig has the dependencies of [newLeaders].
type leadersConfig struct {
	self       string
	group      func(id uint64) *group // this node's replica, or nil
	roster     *roster.Roster
	majorities *health.MajorityWatch
	reachable  func(node string) bool
}

// leaders finds the leaders of data groups, without a call.
type leaders struct {
	leadersConfig
}

// newLeaders returns the leaders as this node knows them.
func newLeaders(c leadersConfig) *leaders {
	return &leaders{leadersConfig: c}
}

// of returns the node that leads a group, or "". The context ends when that changes.
func (l *leaders) of(group uint64) (node string, reign context.Context) {
	g := l.group(group)
	if g == nil {
		return l.roster.Leader(group)
	}
	reign = g.replica.LeaderContext() // before the leader: it may change meanwhile
	return g.servingLeader(), reign
}

// otherVoters returns the nodes that can say who leads a group. The roster learns of a leader of release 1.2 only by polling.
func (l *leaders) otherVoters(m *placement.Map, group uint64) []string {
	placed, _ := m.Group(group)
	return slices.DeleteFunc(placed.Warm(), func(node string) bool { return node == l.self || !l.reachable(node) })
}

// redirect returns the error for a group without a replica here. It names the leader, if that is known.
func (l *leaders) redirect(m *placement.Map, group uint64) *op.Error {
	if err := l.majorities.Refusal(group); err != nil {
		return err
	}
	err := &op.Error{Kind: op.KindWrongNode, Epoch: m.Epoch, Message: "this node does not serve the key's group"}
	leader := l.roster.View().Leader(group)
	if leader != "" && leader != l.self {
		err.Node = leader
	} else if voters := l.otherVoters(m, group); len(voters) > 0 {
		err.Node = voters[0]
	}
	return err
}

// leaderOf returns the node that leads a data group or the meta group, or "".
func (n *Node) leaderOf(group uint64) string {
	if leader := n.host.Leader(group); leader != "" {
		return leader
	}
	leader, _ := n.leaders.of(group)
	return leader
}

// during returns a context that also ends with a reign.
func during(ctx, reign context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(reign, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}
