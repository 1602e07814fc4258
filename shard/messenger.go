package shard

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/shard/internal/metagroup"
	"github.com/ringraft/ringraft/shard/internal/peercall"
)

// messenger carries the messages that fronts of the same kind on different nodes send each other. It does not know what they mean.
type messenger struct {
	self    string
	cluster *metagroup.View
	peers   *peercall.Client
	start   *readiness // peers has no network before it is open

	handler atomic.Pointer[func(from string, message []byte) ([]byte, error)] // nil before OnTold
}

// Others returns the ids of the other nodes of the cluster.
func (ms *messenger) Others() []string {
	var others []string
	for _, m := range ms.cluster.Map().Nodes {
		if m.ID != ms.self {
			others = append(others, m.ID)
		}
	}
	return others
}

// Reachable reports whether another node has answered recently.
func (ms *messenger) Reachable(node string) bool {
	return ms.start.isOpen() && ms.peers.Reachable(node)
}

// Connection identifies the connection to another node, or is 0. While the number stays the same, that node has not restarted.
func (ms *messenger) Connection(node string) uint64 {
	if !ms.start.isOpen() {
		return 0
	}
	return ms.peers.Quiet(node)
}

// Tell sends a message to the same front of another node, and returns its answer. A node without that front does not
// answer it. Before Start has ended, Tell sends nothing.
func (ms *messenger) Tell(ctx context.Context, node string, message []byte) ([]byte, error) {
	if !ms.start.isOpen() {
		return nil, startingError(ms.start.awaited())
	}
	return ms.peers.Call(ctx, node, append([]byte{byte(peercall.Front)}, message...))
}

// TellPromptly is Tell for a message with writes of clients. If it arrives late, it fails without effect.
func (ms *messenger) TellPromptly(ctx context.Context, node string, message []byte) ([]byte, error) {
	if !ms.start.isOpen() {
		return nil, startingError(ms.start.awaited())
	}
	return ms.peers.CallPromptly(ctx, node, append([]byte{byte(peercall.Front)}, message...), time.Now())
}

// OnTold sets who answers the messages of other nodes. It is called by several goroutines at once.
func (ms *messenger) OnTold(answer func(from string, message []byte) ([]byte, error)) {
	ms.handler.Store(&answer)
}

func (ms *messenger) handleFront(from string, message []byte) ([]byte, error) {
	answer := ms.handler.Load()
	if answer == nil {
		return nil, errNoFront
	}
	return (*answer)(from, message)
}

// errNoFront refuses a message for a front that this node does not have. Other nodes match its text.
var errNoFront = errors.New("this node does not serve such clients")
