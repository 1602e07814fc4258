package shard

import "context"

// Fronts of the same kind on different nodes talk to each other through the network between nodes. The node carries their messages, and
// does not know what they mean.

// Others returns the ids of the other nodes of the cluster.
func (n *Node) Others() []string {
	var others []string
	for _, m := range n.cluster.current.Load().Nodes {
		if m.ID != n.cfg.ID {
			others = append(others, m.ID)
		}
	}
	return others
}

// Reachable reports whether another node has answered recently.
func (n *Node) Reachable(node string) bool { return n.meta.Load() != nil && n.peers.Reachable(node) }

// Leader returns the node that leads the group of a slot, as far as this node knows, or "". The context ends when the group gets another
// leader.
func (n *Node) Leader(slot uint16) (node string, reign context.Context) {
	g := n.replicas.group(n.cluster.current.Load().GroupOf(slot))
	if g == nil {
		return "", n.ctx
	}
	reign = g.replica.LeaderContext() // before the leader: it may change meanwhile
	return g.replica.Leader(), reign
}

// Tell sends a message to the same front of another node, and returns its answer. An older node, or one without that front, does not
// answer it. Before Start has ended, Tell sends nothing.
func (n *Node) Tell(ctx context.Context, node string, message []byte) ([]byte, error) {
	if n.meta.Load() == nil {
		return nil, startingError(n.awaited())
	}
	return n.peers.Call(ctx, node, append([]byte{byte(callFront)}, message...))
}

// OnTold sets who answers the messages of other nodes. It is called by several goroutines at once.
func (n *Node) OnTold(answer func(from string, message []byte) ([]byte, error)) {
	n.frontHandler.Store(&answer)
}

func (n *Node) hearFront(from string, message []byte) ([]byte, error) {
	answer := n.frontHandler.Load()
	if answer == nil {
		return nil, errNoFront
	}
	return (*answer)(from, message)
}
