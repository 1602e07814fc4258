package server

import (
	"context"
	"sync"

	"github.com/ringraft/ringraft/server/resp"
)

// This file has the wait of a node that is told to stop while a majority needs it. The node serves as usual meanwhile. The rule is in
// shard/health/maystop.go, and Close does what follows the wait.

// stopTurn holds the node's only wait for its turn to stop.
type stopTurn struct {
	mu    sync.Mutex
	wait  *stopWait // nil while the node is not told to stop
	final bool      // the node's owner has asked, so no client may abort the wait
}

// stopWait is one such wait.
type stopWait struct {
	cancel  context.CancelFunc
	ended   chan struct{} // closed when the wait no longer uses the node's parts
	aborted bool          // set under stopTurn.mu, before the wait is canceled
}

// Stop closes the node as soon as each of its groups keeps a majority without it, or after Config.StopWait. The log says why it waits.
// Stop itself returns at once: wait for [Node.Done], and then call Close for the outcome. An earlier call of Close ends the wait.
func (n *Node) Stop() { n.beginWait(true) }

func (n *Node) beginWait(final bool) *stopWait {
	n.turn.mu.Lock()
	defer n.turn.mu.Unlock()
	n.turn.final = n.turn.final || final
	if n.turn.wait != nil {
		return n.turn.wait
	}
	ctx, cancel := context.WithCancel(n.ctx)
	wait := &stopWait{cancel: cancel, ended: make(chan struct{})}
	n.turn.wait = wait
	go func() { // closeParts waits for it
		defer cancel()
		n.awaitTurn(ctx)
		close(wait.ended)
		n.turn.mu.Lock()
		defer n.turn.mu.Unlock()
		if !wait.aborted {
			n.beginClose(n.stop)
		}
	}()
	return wait
}

func (n *Node) awaitTurn(ctx context.Context) {
	if n.cfg.StopWait < 0 || ctx.Err() != nil {
		return
	}
	err := n.shard.Shutdown().AwaitTurn(ctx, n.cfg.StopWait)
	if err != nil && ctx.Err() == nil {
		n.log.Warn("node stops although it is needed, because --stop-wait has passed", "reason", err)
	}
}

// awaitEnd returns when no wait is running. The node's context must have ended.
func (t *stopTurn) awaitEnd() {
	t.mu.Lock()
	wait := t.wait
	t.mu.Unlock()
	if wait != nil {
		<-wait.ended
	}
}

// stopper is the resp.Stopper of a node. The node's owner gets the outcome of a stop from its own call of Close.
type stopper struct{ node *Node }

func (s stopper) StopNow() { s.node.beginClose(s.node.stop) }

func (s stopper) StopInTurn() (stops bool) {
	wait := s.node.beginWait(false)
	<-wait.ended
	s.node.turn.mu.Lock()
	defer s.node.turn.mu.Unlock()
	if !wait.aborted {
		s.StopNow() // from here on, Abort comes too late
	}
	return !wait.aborted
}

func (s stopper) Abort() error {
	n := s.node
	n.turn.mu.Lock()
	defer n.turn.mu.Unlock()
	wait := n.turn.wait
	switch {
	case n.turn.final, n.ctx.Err() != nil:
		return resp.ErrStopIsFinal
	case wait == nil:
		return resp.ErrNoShutdown
	}
	wait.aborted = true
	wait.cancel()
	<-wait.ended
	n.turn.wait = nil
	n.shard.Shutdown().Withdraw()
	return nil
}
