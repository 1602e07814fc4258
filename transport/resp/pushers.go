package resp

import (
	"bytes"
	"context"
	"slices"

	"github.com/ringraft/ringraft/transport/resp/internal/command"
)

// In Redis, a blocked client is served before the next command of whoever has pushed its element. So a connection that has written a key
// waits until the clients that are blocked there have tried.

// pushes are the flags of commands that may add elements.
const pushes = command.DenyOOM | command.Script

// notePushes remembers the keys of a command at which clients are blocked.
func (c *conn) notePushes(q command.Request) {
	if !q.Has(pushes) || !c.server.queues.Any() {
		return
	}
	for _, key := range q.AppendUsedKeys(nil) {
		known := func(k []byte) bool { return bytes.Equal(k, key) }
		if c.server.queues.Blocked(key) && !slices.ContainsFunc(c.pushed, known) {
			c.pushed = append(c.pushed, key)
		}
	}
}

// serveWaiters must be called before the next command. Pushes and scripts that have arrived together count as one, as in MULTI. Otherwise
// each would take two commits while workers are idle.
func (c *conn) serveWaiters(next command.Request) {
	if len(c.pushed) == 0 || next.Has(pushes) && len(c.batch.items)+len(c.underWay.open) > 0 {
		return
	}
	c.await()
	ctx, cancel := context.WithTimeout(c.ctx, c.server.cfg.CommandTimeout)
	defer cancel()
	c.server.queues.Serve(ctx, c.pushed)
	c.pushed = nil
}
