package resp

import (
	"bytes"

	"github.com/ringraft/ringraft/server/resp/internal/keyevents"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
)

// A subscription is confirmed once the other nodes know it. Those that arrive together share that round trip: their commands run at once,
// but their replies are held until the connection would wait for its client, or another kind of command comes.

const (
	// maxHeldBytes bounds the held replies of a connection. Each counts heldReplyCost, and its name or text.
	maxHeldBytes  = 1 << 20
	heldReplyCost = 128
)

// heldReplies wait for the next announcement. Only the connection's goroutine uses them.
type heldReplies struct {
	sends     []func()
	bytes     int
	aboutKeys bool // one of the subscriptions can get keyspace events
}

func (h *heldReplies) any() bool { return len(h.sends) > 0 }

func (c *conn) holdReply(size int, send func()) {
	if !c.held.any() {
		c.claimSubscriptions()
	}
	c.held.sends = append(c.held.sends, send)
	c.held.bytes += heldReplyCost + size
	c.session.Account.Add(int64(heldReplyCost + size))
	if c.held.bytes > maxHeldBytes {
		c.releaseReplies()
	}
}

// releaseReplies announces the new subscriptions, and sends the held replies.
func (c *conn) releaseReplies() {
	if !c.held.any() {
		return
	}
	defer c.releaseSubscriptions()
	held := c.held
	c.held = heldReplies{}
	c.server.hub.Announce(c.ctx)
	if held.aboutKeys {
		c.port.keyEvents.AwaitStart(c.ctx)
	}
	for _, send := range held.sends {
		send()
	}
	c.session.Account.Add(-int64(held.bytes))
}

// addLocalReply adds the reply to a local command, behind the held ones.
func (c *conn) addLocalReply(text []byte) {
	if !c.held.any() || c.session.Muted() {
		c.pipeline.AddReply(text)
		return
	}
	kept := bytes.Clone(text)
	c.holdReply(len(kept), func() { c.replies.Add(kept) })
}

// confirmSubscribe starts the messages of a prepared subscription, behind its confirmation.
func (c *conn) confirmSubscribe(kind pubsub.TopicKind, name string) {
	count := c.subscriptions.count(kind)
	confirm := func() { c.confirm(verbs[kind].subscribe, []byte(name), count) }
	c.held.aboutKeys = c.held.aboutKeys || keyevents.CanReach(kind, []byte(name))
	c.holdReply(len(name), func() { c.server.hub.Subscribe(c, c.session.User(), kind, []byte(name), confirm) })
}

// confirmUnsubscribe ends the messages of a subscription, in front of its confirmation. name is nil if there was none to end.
func (c *conn) confirmUnsubscribe(kind pubsub.TopicKind, name []byte) {
	name = bytes.Clone(name)
	count := c.subscriptions.count(kind)
	confirm := func() { c.confirm(verbs[kind].unsubscribe, name, count) }
	send := func() {
		_, subscribedAgain := c.subscriptions.names[kind][string(name)]
		if subscribedAgain { // the other nodes must not forget it
			c.server.hub.Suspend(c, kind, string(name), confirm)
		} else {
			c.server.hub.Unsubscribe(c, kind, string(name), confirm)
		}
	}
	if c.held.any() {
		c.holdReply(len(name), send)
	} else {
		send()
	}
}
