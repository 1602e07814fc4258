package shard

import (
	"context"
	"errors"
	"time"

	"github.com/ringraft/ringraft/shard/internal/peercall"
)

// Fronts of the same kind on different nodes talk to each other through the network between nodes. The node carries their messages, and
// does not know what they mean.

// Others returns the ids of the other nodes of the cluster.
func (n *Node) Others() []string {
	var others []string
	for _, m := range n.cluster.Map().Nodes {
		if m.ID != n.cfg.ID {
			others = append(others, m.ID)
		}
	}
	return others
}

// Reachable reports whether another node has answered recently.
func (n *Node) Reachable(node string) bool { return n.meta.Load() != nil && n.peers.Reachable(node) }

// Connection identifies the connection to another node, or is 0. While the number stays the same, that node has not restarted.
func (n *Node) Connection(node string) uint64 {
	if n.meta.Load() == nil {
		return 0
	}
	return n.peers.Quiet(node)
}

// Leader returns the node that leads the group of a slot, as far as this node knows, or "". The context ends when the group gets another
// leader.
func (n *Node) Leader(slot uint16) (node string, reign context.Context) {
	return n.leaders.Of(n.GroupOf(slot))
}

// Tell sends a message to the same front of another node, and returns its answer. A node without that front does not
// answer it. Before Start has ended, Tell sends nothing.
func (n *Node) Tell(ctx context.Context, node string, message []byte) ([]byte, error) {
	if n.meta.Load() == nil {
		return nil, startingError(n.awaited())
	}
	return n.peers.Call(ctx, node, append([]byte{byte(peercall.Front)}, message...))
}

// TellPromptly is Tell for a message with writes of clients. If it arrives late, it fails without effect.
func (n *Node) TellPromptly(ctx context.Context, node string, message []byte) ([]byte, error) {
	if n.meta.Load() == nil {
		return nil, startingError(n.awaited())
	}
	return n.peers.CallPromptly(ctx, node, append([]byte{byte(peercall.Front)}, message...), time.Now())
}

// OnTold sets who answers the messages of other nodes. It is called by several goroutines at once.
func (n *Node) OnTold(answer func(from string, message []byte) ([]byte, error)) {
	n.frontHandler.Store(&answer)
}

func (n *Node) handleFront(from string, message []byte) ([]byte, error) {
	answer := n.frontHandler.Load()
	if answer == nil {
		return nil, errNoFront
	}
	return (*answer)(from, message)
}

// errNoFront refuses a message for a front that this node does not have. Other nodes match its text.
var errNoFront = errors.New("this node does not serve such clients")
