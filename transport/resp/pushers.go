package resp

import (
	"bytes"
	"context"
	"slices"

	"github.com/ringraft/ringraft/transport/resp/internal/command"
)

// In Redis, a blocked client is served before the next command of whoever has pushed its element. So a connection that has written a key
// waits until the clients of this node that are blocked there have tried.

// pushes are the flags of commands that may add elements.
const pushes = command.DenyOOM | command.Script

// notePushes remembers the keys of a command at which clients are blocked.
func (c *conn) notePushes(q command.Request) {
	a := &c.server.queues
	if !q.Has(pushes) || a.waiters.Load() == 0 {
		return
	}
	keys := q.AppendUsedKeys(nil)
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, key := range keys {
		known := func(k []byte) bool { return bytes.Equal(k, key) }
		if at := a.byKey[line{}.at(key)]; at != nil && len(at.waiters) > 0 && !slices.ContainsFunc(c.pushed, known) {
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
	for _, key := range c.pushed {
		c.server.queues.serve(ctx, key)
	}
	c.pushed = nil
}

// serve lets the clients that are blocked at key now try in turn, until one finds nothing.
func (a *queues) serve(ctx context.Context, key []byte) {
	left := make(chan bool, 1)
	for n := a.wakeFor(key, left); n > 0; n = min(n-1, a.wakeFor(key, left)) {
		select {
		case gone := <-left:
			if !gone || n == 1 {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// wakeFor lets the first client at key try, and returns how many there are. pusher gets one answer if there is any.
func (a *queues) wakeFor(key []byte, pusher chan bool) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	q := a.byKey[line{}.at(key)]
	if q == nil || len(q.waiters) == 0 {
		return 0
	}
	w := q.waiters[0]
	w.pushers = append(w.pushers, pusher)
	w.look(false)
	return len(q.waiters)
}

// answerPushers tells the first n whether w has left.
func (w *waiter) answerPushers(n int, left bool) {
	for _, pusher := range w.pushers[:n] {
		pusher <- left
	}
	w.pushers, w.early = w.pushers[n:], 0
}
