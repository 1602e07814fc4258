package resp

import (
	"context"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/exec"
	"github.com/ringraft/ringraft/transport/resp/internal/pubsub"
	"github.com/ringraft/ringraft/transport/resp/internal/waiting"
)

// Node is what this package needs from its node, besides the caller.
type Node interface {
	op.Looker
	// Refresh makes sure that the next LookUp can answer asked at level Linearizable. It returns
	// false if that is not possible here.
	Refresh(ctx context.Context, asked []op.Lookup) bool
	// Starting returns why the node takes no commands yet, or nil.
	Starting() error
	// Now returns the node's time in ms since the Unix epoch.
	Now() int64
	// ID is the node's name.
	ID() string
	// Expect calls wake whenever the node has heard of a command that may add something at key, until cancel is called. The command may
	// not be committed yet.
	Expect(key []byte, wake func()) (cancel func())
	neighbours
	// Leader returns the node that leads the group of a slot, as far as this node knows, or "". The context ends when the group gets
	// another leader.
	Leader(slot uint16) (node string, reign context.Context)
	// OnTold sets who answers what this package tells other nodes, there.
	OnTold(answer func(from string, message []byte) ([]byte, error))
}

// neighbours are the other nodes of the cluster.
type neighbours interface{ pubsub.Peers }

// Replicas is the memory of a node's replicas, and the reservations at their leaders.
type Replicas = exec.Replicas

// batchMark is the first byte of commands that a node with release 1.0.0 forwards to a leader. If the answer is empty, it runs them itself.
const batchMark = 'e'

// handle answers a message from another node.
func (s *Server) handle(from string, message []byte) ([]byte, error) {
	switch {
	case len(message) > 0 && message[0] == scriptMark:
		return s.toldOfScripts(message[1:])
	case len(message) > 0 && message[0] == waiting.Mark:
		return nil, s.queues.Handle(from, message[1:])
	case len(message) > 0 && message[0] == batchMark:
		return op.EncodeDetail(struct{}{}), nil
	}
	return s.hub.Handle(from, message)
}

// askOthers sends a message to all nodes that can be reached. It returns the first answer that is not empty, and "" without one.
func (s *Server) askOthers(ctx context.Context, message []byte) string {
	ctx, cancel := context.WithTimeout(ctx, pubsub.Patience)
	defer cancel()
	others := s.cfg.Node.Others()
	answers, asked := make(chan []byte, len(others)), 0
	for _, node := range others {
		if s.cfg.Node.Reachable(node) {
			asked++
			go func() {
				answer, _ := s.cfg.Node.Tell(ctx, node, message) // none if it fails
				answers <- answer
			}()
		}
	}
	for range asked {
		if answer := <-answers; len(answer) > 0 {
			return string(answer)
		}
	}
	return ""
}
