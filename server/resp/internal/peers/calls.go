package peers

import (
	"context"
	"sync"
)

// Calls sends one kind of message in the background. It bounds the calls per node, so a silent node takes no room from the others.
type Calls struct {
	set   *Set
	limit int

	mu       sync.Mutex
	inFlight map[string]int // by node
}

// NewCalls allows limit calls in flight to each node.
func NewCalls(set *Set, limit int) *Calls {
	return &Calls{set: set, limit: limit, inFlight: map[string]int{}}
}

// Call is a message on its way to a node.
type Call struct {
	set    *Set
	node   string
	done   chan struct{}
	answer []byte // set before done is closed
}

// Start sends a message, unless the node is unreachable or has too many calls in flight.
func (c *Calls) Start(node string, message []byte) *Call {
	call := &Call{set: c.set, node: node, done: make(chan struct{})}
	finish := func() {
		c.count(node, -1)
		close(call.done)
	}
	inFlight := c.count(node, 1)
	if inFlight > c.limit || !c.set.Reachable(node) {
		finish()
		return call
	}
	started := c.set.Go(func(ctx context.Context) {
		defer finish()
		call.answer, _ = c.set.Tell(ctx, node, message) // none if it fails
	})
	if !started {
		finish()
	}
	return call
}

func (c *Calls) count(node string, change int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inFlight[node] += change
	return c.inFlight[node]
}

// Answer waits as [Set.Await] does. It returns nil if there is no answer by then.
func (c *Call) Answer(ctx context.Context) []byte {
	answered := c.set.Await(ctx, c.node, c.done)
	if !answered {
		return nil
	}
	return c.answer
}

// Broadcast sends a message to all nodes, and waits for those that are not slow. It returns an answer that is not empty, or nil.
func (c *Calls) Broadcast(ctx context.Context, message []byte) []byte {
	var calls []*Call
	for _, node := range c.set.Others() {
		calls = append(calls, c.Start(node, message))
	}
	ctx, cancel := context.WithTimeout(ctx, MaxWait)
	defer cancel()
	for _, call := range calls {
		answer := call.Answer(ctx)
		if len(answer) > 0 {
			return answer
		}
	}
	return nil
}
