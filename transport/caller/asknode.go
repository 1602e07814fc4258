package caller

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// AskNode sends a read of the cluster to one node, once. It waits for the answer for at most timeout.
func (c *Caller) AskNode(ctx context.Context, id string, o op.Op, timeout time.Duration) op.Result {
	t := c.newest()
	n := t.nodes[id]
	if n == nil {
		return op.Fail(op.Unavailable("node %s is not in the cluster map", id))
	}
	a := c.call(o, Options{})
	defer a.free()
	a.table = t
	a.group = t.meta
	res, err := n.ask(ctx, time.Now().Add(timeout), a)
	if err != nil {
		return op.Fail(failure(err))
	}
	return res
}
