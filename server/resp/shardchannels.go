package resp

import (
	"context"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
	"github.com/ringraft/ringraft/server/resp/internal/session"
)

// When a slot leaves the shard of a cluster port, the subscribers of its shard channels get SUNSUBSCRIBE. Clients then subscribe at the new
// master, and some would otherwise get each message from both.

// keepsSubscriptionsOf reports whether a client stays subscribed when a slot leaves. These libraries do not subscribe again after
// SUNSUBSCRIBE, so at a single port each move of a leader would silence their programs.
func (p *port) keepsSubscriptionsOf(client *session.Session) bool {
	library := client.Label().Library
	isLibrary := func(name string) bool { return strings.HasPrefix(library, name) }
	return !p.inRange() && slices.ContainsFunc([]string{"go-redis", "Lettuce", "redis-py"}, isLibrary)
}

// followSlots ends these subscriptions after each change of the cluster, until ctx ends.
func (s *Server) followSlots(ctx context.Context) {
	for ctx.Err() == nil {
		changed := s.roster.View().Changed
		for _, c := range s.cluster.conns() {
			c.subscriptions.mu.Lock()
			c.endMovedChannelsLocked()
			c.subscriptions.mu.Unlock()
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// claimSubscriptions keeps followSlots from the subscriptions until releaseSubscriptions. The reading goroutine may nest these calls.
func (c *conn) claimSubscriptions() {
	c.subscriptions.mu.Lock()
	defer c.subscriptions.mu.Unlock()
	c.subscriptions.claims++
}

func (c *conn) releaseSubscriptions() {
	c.subscriptions.mu.Lock()
	defer c.subscriptions.mu.Unlock()
	c.subscriptions.claims--
	c.endMovedChannelsLocked()
}

// noteShardChannel follows a subscription, which an older view may have admitted.
func (s *subscriptions) noteShardChannel(name []byte) {
	if s.checked != nil && s.checked.RedirectSubscriber(command.SlotOfKey(name)) != nil {
		s.checked = nil
	}
}

func (c *conn) endMovedChannelsLocked() {
	const kind = pubsub.ShardTopic
	s := &c.subscriptions
	if !c.session.ClusterPort || s.claims > 0 {
		return
	}
	if s.count(kind) == 0 || c.port.keepsSubscriptionsOf(c.session) {
		s.checked = nil
		return
	}
	view := c.port.view()
	if view == s.checked {
		return
	}
	s.checked = view
	var moved []string
	for name := range s.names[kind] {
		if view.RedirectSubscriber(command.SlotOfKey([]byte(name))) != nil {
			moved = append(moved, name)
		}
	}
	slices.Sort(moved)
	for _, name := range moved {
		c.unsubscribe(kind, name)
		c.server.hub.Unsubscribe(c, kind, name, func() {
			c.showSubscriptions()
			c.confirm(verbs[kind].unsubscribe, []byte(name), s.count(kind))
		})
	}
}
