package resp

import (
	"context"
	"sync"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/glob"
	"github.com/ringraft/ringraft/transport/resp/internal/peers"
	"github.com/ringraft/ringraft/transport/resp/internal/pubsub"
)

// Keyspace events are messages about changes of keys. As long as a client of this node listens to their channels, the node follows the
// changes of all groups, and tells its own clients. So no node has to send events to another one. If it loses track, it
// disconnects the listeners. It follows even while the events are off, or it would miss the first ones after CONFIG SET.

// keyEventChannels is what the names of the channels begin with.
const keyEventChannels = "__key"

const lostTrack = "this node has lost track of the changes of keys"

// keyEvents follows the changes for the subscribers of a port.
type keyEvents struct {
	follow func(context.Context) // followKeys, or followOwnKeys

	mu        sync.Mutex
	listeners int
	begun     chan struct{}      // closed once the changes are followed; nil without a follower
	stop      context.CancelFunc // ends the follower
	follower  sync.WaitGroup
}

// aboutKeys reports whether messages about keys can come to a channel or pattern.
func aboutKeys(kind pubsub.TopicKind, name []byte) bool {
	if kind == pubsub.PatternTopic {
		name = glob.LiteralPrefix(name)
	}
	n := min(len(name), len(keyEventChannels))
	return kind != pubsub.ShardTopic && string(name[:n]) == keyEventChannels[:n] && (n == len(keyEventChannels) || kind == pubsub.PatternTopic)
}

// listenToKeys counts a subscription.
func (c *conn) listenToKeys() {
	e := &c.port.keyEvents
	e.mu.Lock()
	defer e.mu.Unlock()
	e.listeners++
	if e.begun != nil {
		return
	}
	ctx, stop := context.WithCancel(c.server.ctx)
	e.stop = stop
	e.begun = make(chan struct{})
	e.follower.Go(func() { e.follow(ctx) })
}

// awaitKeyEvents returns when the changes are followed.
func (c *conn) awaitKeyEvents() {
	e := &c.port.keyEvents
	e.mu.Lock()
	begun := e.begun
	e.mu.Unlock()
	m := c.server.cfg.Cluster.Map()
	if begun == nil || len(m.Groups) == 0 {
		return
	}
	limit := c.server.cfg.CommandTimeout
	if m.Settings.KeyEvents == 0 { // the client may turn them on next
		limit = peers.MaxWait
	}
	ctx, cancel := context.WithTimeout(c.ctx, limit)
	defer cancel()
	select {
	case <-begun:
	case <-ctx.Done(): // some group has no leader. The client is disconnected when the follower begins
	}
}

func (e *keyEvents) leave() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.listeners--
	if e.listeners == 0 {
		e.stop()
		e.begun = nil
	}
}

// followKeys follows the changes until ctx ends.
func (s *Server) followKeys(ctx context.Context) {
	changes := client.Within(s.cfg.Cluster, new(caller.Seen), access.System)
	for failed := 0; ctx.Err() == nil; failed++ {
		_, from, err := changes.WatchBatch(ctx, s.eventPrefix(), 1, 0, client.WatchPrefix())
		if err == nil {
			s.plain.noteKeyGap(ctx, true)
			for from != "" {
				from = s.relayChanges(ctx, changes, from)
			}
			s.plain.noteKeyGap(ctx, false)
		}
		_ = s.cfg.Cluster.Pause(ctx, failed) // the loop looks at the context
	}
}

// relayChanges sends the events behind a cursor. It returns the cursor to continue from after a cluster upgrade, or "" after an error.
func (s *Server) relayChanges(ctx context.Context, changes *client.Client, from string) (next string) {
	memory := s.cfg.Memory.Open(nil)
	defer memory.Close()
	hold := client.WatchMemory(func(bytes int) { memory.Add(int64(bytes)) })
	prefix := s.eventPrefix()
	named := map[string]bool{}
	for event, err := range changes.Watch(ctx, prefix, client.WatchPrefix(), client.WatchFrom(from), hold) {
		if err != nil || ctx.Err() != nil {
			break
		}
		s.plain.tellOf(keyChange{key: []byte(event.Key), why: event.Why, value: event.Value.Bytes, version: event.Value.Version}, named)
		if prefix != s.eventPrefix() {
			return event.Cursor()
		}
	}
	return ""
}

// noteKeyGap is called at both ends of a time in which no changes are followed. It disconnects the confirmed listeners. New ones wait
// until the gap is over.
func (p *port) noteKeyGap(ctx context.Context, over bool) {
	e := &p.keyEvents
	e.mu.Lock()
	defer e.mu.Unlock()
	if ctx.Err() != nil { // begun may belong to the next follower
		return
	}
	p.disconnectKeyListeners(lostTrack)
	if over {
		close(e.begun)
	} else {
		e.begun = make(chan struct{})
	}
}

func (p *port) disconnectKeyListeners(reason string) {
	if p.server.cfg.Cluster.Map().Settings.KeyEvents != 0 {
		p.server.hub.Disconnect(p.audience(), aboutKeys, reason)
	}
}

// eventPrefix returns what to watch. Older nodes know no names of events.
func (s *Server) eventPrefix() string {
	if !compat.At(s.cfg.Cluster.Map().FeatureLevel).LargeTransactions {
		return ""
	}
	return op.NamedChanges
}

// keyChange is an op.Event.
type keyChange struct {
	key, value []byte
	why        string
	version    uint64
}

// tellOf sends the messages about a change to the clients of this port. named has the keys whose next write was announced by its names.
func (p *port) tellOf(change keyChange, named map[string]bool) {
	key := change.key
	switch {
	case op.KindOf(key) == op.NamesKind:
		events, _ := op.DecodeEventNames(change.value) // a node has written them
		for _, name := range events.Names {
			p.notify(events.Key, string(name[:1]), string(name[1:]))
		}
		if events.Changed {
			named[string(events.Key)] = true
		}
	case change.why == "expired":
		p.notify(key, "x", "expired")
	case change.why == "evicted":
		p.notify(key, "e", "evicted")
	case change.why == "deleted" && change.version == 0: // by an earlier flush, so the names are not about it
		p.notify(key, "g", "del")
	case named[string(key)]:
		delete(named, string(key))
	case change.why == "set":
		p.notify(key, "$lshzt", "set")
	case change.why == "ttl":
		p.notify(key, "g", "expire")
	case change.why == "deleted":
		p.notify(key, "g", "del")
	}
}

// notify sends an event, if the setting has one of its classes.
func (p *port) notify(key []byte, classes, event string) {
	settings := p.server.cfg.Cluster.Map().Settings
	if !settings.TellsOf(classes) {
		return
	}
	var list []pubsub.Message
	for channel, message := range command.EventMessages(settings.TellsOf, key, event) {
		list = append(list, pubsub.Message{Channel: channel, Message: message, Audience: p.audience()})
	}
	p.server.hub.Deliver(list)
}
