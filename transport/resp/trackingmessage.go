package resp

import "cmp"

// invalidation is the message that keys have changed.
type invalidation struct {
	of, to *conn    // who keeps them, and who gets the message
	keys   [][]byte // nil: no message; empty: all that the client has
}

// invalidationChannel is where clients with RESP2 get these messages, on another connection.
const invalidationChannel = "__redis__:invalidate"

func (t *tracking) message(keys [][]byte) invalidation {
	return invalidation{of: t.conn, to: cmp.Or(t.redirect, t.conn), keys: keys}
}

func (m invalidation) send() {
	if m.keys == nil {
		return
	}
	if len(m.keys) == 0 {
		m.keys = nil // the message has null
	}
	label, _ := m.to.shown()
	switch {
	case m.to != m.of && m.to.ctx.Err() != nil:
		if m.of.speaks() > 2 {
			m.of.push(newPush("tracking-redir-broken", int(m.to.id)))
		}
	case m.to.speaks() > 2:
		m.to.push(newPush("invalidate", m.keys))
	case m.to != m.of && label.listens():
		m.to.push(newPush("message", invalidationChannel, m.keys))
	}
}

// speaks returns the version of the protocol.
func (c *conn) speaks() int {
	_, _, proto := c.out.waiting()
	return proto
}
