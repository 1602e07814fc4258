package shard

import "github.com/ringraft/ringraft/op"

// This file lets the Redis front save round trips. See docs/decisions/0090-order-of-pipelines.md.

// Leads reports whether this node leads a group.
func (n *Node) Leads(group uint64) bool {
	g := n.replicas.Group(group)
	return g != nil && g.Raft.Leads()
}

// BeforeCommit asks for a group commit, and calls write right before it. The writes that it starts are part of that commit. write must not
// block.
func (n *Node) BeforeCommit(write func()) { n.flusher.Defer(write) }

// WatchKey notices the writes of a key at this node's replica. It returns nil if there is none.
func (n *Node) WatchKey(key []byte) op.KeyWatch {
	m := n.cluster.Map()
	g := n.replicas.Group(m.GroupOf(m.SlotOf(key)))
	if g == nil || !g.Raft.CaughtUp() {
		return nil
	}
	return g.FSM.WatchKey(key)
}
