package resp

import (
	"sync"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/glob"
	"github.com/ringraft/ringraft/transport/resp/internal/pubsub"
)

// Keyspace events are messages about changes of keys. As long as a client of this node listens to their channels, the node follows the
// changes of all groups, and tells its own clients. So no node has to send events to another one.

// keyEventChannels is what the names of the channels begin with.
const keyEventChannels = "__key"

// keyEvents follows the changes for the subscribers of a node. The zero value has none.
type keyEvents struct {
	mu        sync.Mutex
	listeners int
	begun     chan struct{} // closed once the changes are followed; nil if nobody has listened
	follower  sync.WaitGroup
}

// settingPause is how long it takes at most until a node notices that it is to send such messages, if clients listen already.
const settingPause = time.Second

// aboutKeys reports whether messages about keys can come to a channel or pattern.
func aboutKeys(kind pubsub.TopicKind, name []byte) bool {
	if kind == pubsub.PatternTopic {
		name = glob.LiteralPrefix(name)
	}
	n := min(len(name), len(keyEventChannels))
	return kind != pubsub.ShardTopic && string(name[:n]) == keyEventChannels[:n] && (n == len(keyEventChannels) || kind == pubsub.PatternTopic)
}

// listenToKeys counts a subscriber. It returns when the changes are followed, if there are to be messages about them.
func (c *conn) listenToKeys() {
	s, e := c.server, &c.server.keyEvents
	e.mu.Lock()
	e.listeners++
	if e.begun == nil {
		e.begun = make(chan struct{})
		e.follower.Go(s.followKeys)
	}
	begun := e.begun
	e.mu.Unlock()
	if s.cfg.Cluster.Map().Settings.KeyEvents == 0 {
		return
	}
	ctx, cancel := c.limited()
	defer cancel()
	select {
	case <-begun:
	case <-ctx.Done(): // some group has no leader
	}
}

func (e *keyEvents) leave() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.listeners--
}

// wanted reports whether anybody listens. If not, the follower must end.
func (e *keyEvents) wanted() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.listeners == 0 {
		e.begun = nil
	}
	return e.listeners > 0
}

// followKeys follows the changes as long as anybody listens. As with Redis, events that nobody could get are lost.
func (s *Server) followKeys() {
	memory := s.cfg.Memory.Open(nil)
	defer memory.Close()
	hold := client.WatchMemory(func(bytes int) { memory.Add(int64(bytes)) })
	changes := client.Within(s.cfg.Cluster, new(caller.Seen), access.System)
	for failed := 0; s.ctx.Err() == nil && s.keyEvents.wanted(); failed++ {
		if s.cfg.Cluster.Map().Settings.KeyEvents == 0 {
			s.keyEvents.show(false)
			s.cfg.Cluster.Sleep(s.ctx, settingPause)
			continue
		}
		prefix, named := s.eventPrefix(), map[string]bool{}
		_, from, err := changes.WatchBatch(s.ctx, prefix, 1, 0, client.WatchPrefix())
		if err != nil {
			_ = s.cfg.Cluster.Pause(s.ctx, failed) // the loop looks at the context
			continue
		}
		s.keyEvents.show(true)
		for event, err := range changes.Watch(s.ctx, prefix, client.WatchPrefix(), client.WatchFrom(from), hold) {
			if err != nil {
				break
			}
			if !s.keyEvents.wanted() {
				return
			}
			failed = 0
			if s.tellOf(event, named); prefix != s.eventPrefix() {
				break
			}
		}
	}
}

// show tells new subscribers whether the changes are followed.
func (e *keyEvents) show(followed bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	select {
	case <-e.begun:
		if !followed {
			e.begun = make(chan struct{})
		}
	default:
		if followed {
			close(e.begun)
		}
	}
}

// eventPrefix returns what to watch. Older nodes know no names of events.
func (s *Server) eventPrefix() string {
	if s.cfg.Cluster.Map().FeatureLevel < op.LargeTransactions {
		return ""
	}
	return op.NamedChanges
}

// tellOf sends the messages about a change to the clients of this node. named has the keys whose next write was announced by its names.
func (s *Server) tellOf(change client.Event, named map[string]bool) {
	key := []byte(change.Key)
	switch {
	case op.KindOf(key) == op.NamesKind:
		events, _ := op.DecodeEventNames(change.Value.Bytes) // a node has written them
		for _, name := range events.Names {
			s.notify(events.Key, string(name[:1]), string(name[1:]))
		}
		if events.Changed {
			named[string(events.Key)] = true
		}
	case change.Why == "expired":
		s.notify(key, "x", "expired")
	case change.Why == "evicted":
		s.notify(key, "e", "evicted")
	case change.Why == "deleted" && change.Value.Version == 0: // by an earlier flush, so the names are not about it
		s.notify(key, "g", "del")
	case named[change.Key]:
		delete(named, change.Key)
	case change.Why == "set":
		s.notify(key, "$lshzt", "set")
	case change.Why == "ttl":
		s.notify(key, "g", "expire")
	case change.Why == "deleted":
		s.notify(key, "g", "del")
	}
}

// notify sends an event, if the setting has one of its classes.
func (s *Server) notify(key []byte, classes, event string) {
	settings := s.cfg.Cluster.Map().Settings
	if !settings.TellsOf(classes) {
		return
	}
	var list []pubsub.Message
	for channel, message := range command.EventMessages(settings.TellsOf, key, event) {
		list = append(list, pubsub.Message{Channel: channel, Message: message})
	}
	s.hub.Deliver(list)
}
