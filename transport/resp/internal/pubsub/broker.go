// Package pubsub has the channels of Redis clients. A message goes to the subscribers at this node, and once to each other node that has
// subscribers for it. Nothing is stored, and nothing is sent again. Each node gets the messages of another one in their order.
//
// A node keeps a directory of each other node's topics:
//
//  1. It registers at that node, and again after each new connection to it.
//  2. That node announces all its topics, and then each change. It confirms a subscription after the announcement has arrived.
//  3. It does not wait for a slow node. Instead, it asks that node to send all messages.
//
// A node without a valid directory gets all messages. It may have just started, have too many topics, or run release 1.1.0.
//
// See docs/decisions/0100-slow-machines.md.
package pubsub

import (
	"bytes"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/transport/resp/internal/glob"
	"github.com/ringraft/ringraft/transport/resp/internal/peers"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// TopicKind is what one can subscribe to. Shard channels are channels with names of their own: here every node serves all of them.
type TopicKind int

const (
	ChannelTopic TopicKind = iota
	PatternTopic
	ShardTopic
	TopicKinds
)

// messageWords are the first words of what subscribers get, by kind.
var messageWords = [TopicKinds]string{"message", "pmessage", "smessage"}

// Subscriber is a client that gets messages. Push must not block.
type Subscriber interface{ Push(p *wire.Push) }

// topic is a channel or pattern with its subscribers at this node.
type topic struct {
	pattern     *glob.Pattern // of a patternTopic
	subscribers map[Subscriber]subscription
}

type subscription struct {
	user      *access.User // of the subscriber when it subscribed
	confirmed bool
}

// MessageKind says what the nodes do with a message.
type MessageKind int

const (
	sendMessage      MessageKind = iota // the answer is the number of receivers
	CountReceivers                      // who would get a message?
	CountSubscribers                    // the same, without patterns
	ListChannels                        // those that match Channel, a pattern, or all if it is nil
	ListPatterns
)

// Message is a message to a channel, or a question about channels.
type Message struct {
	Kind    MessageKind `codec:"kind"`
	Shard   bool        `codec:"shard,omitempty"`
	Channel []byte      `codec:"channel,omitempty"`
	Message []byte      `codec:"message,omitempty"`
}

func (n Message) size() int { return len(n.Channel) + len(n.Message) + wire.ArgCost }

func (n Message) topicKind() TopicKind {
	switch {
	case n.Kind == ListPatterns:
		return PatternTopic
	case n.Shard:
		return ShardTopic
	}
	return ChannelTopic
}

func (n Message) reachesPatterns() bool { return !n.Shard && n.Kind != CountSubscribers }

// Answer is the answer of a node, or of all, to a message.
type Answer struct {
	Count int64    `codec:"count,omitempty"`
	Names [][]byte `codec:"names,omitempty"`
	Over  bool     `codec:"over,omitempty"` // there are too many names
}

// MaxNames is how many bytes of names a node lists.
const MaxNames = 16 << 20

// Broker has the subscribers of a node.
type Broker struct {
	peers          *peers.Set
	memory         *budget.Account // of messages on their way
	directoryBytes int             // the limit of all directories together
	links          sync.Map        // *link by node

	mu         sync.Mutex
	topics     [TopicKinds]map[string]*topic
	topicsCost int                   // see topicName.cost
	announcers map[string]*announcer // by registered node
	heard      map[string]delivery   // the last one of each other node
}

// New returns a broker without subscribers. memory may be nil.
func New(others *peers.Set, memory *budget.Budget) *Broker {
	h := &Broker{
		peers:          others,
		memory:         memory.Open(nil),
		directoryBytes: maxDirectoryBytes,
		announcers:     map[string]*announcer{},
		heard:          map[string]delivery{},
	}
	if memory != nil && memory.Limit() > 0 {
		h.directoryBytes = int(min(maxDirectoryBytes, memory.Limit()/8))
	}
	for kind := range h.topics {
		h.topics[kind] = map[string]*topic{}
	}
	return h
}

// Prepare adds a subscriber that gets no messages yet. Prepare any number of subscriptions, call [Broker.Announce] once, and then
// Subscribe or Unsubscribe for each.
func (h *Broker) Prepare(c Subscriber, kind TopicKind, name []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.prepareLocked(c, topicName{kind, string(name)})
}

func (h *Broker) prepareLocked(c Subscriber, name topicName) *topic {
	t := h.topics[name.kind][name.name]
	if t == nil {
		t = &topic{subscribers: map[Subscriber]subscription{}}
		if name.kind == PatternTopic {
			t.pattern = glob.Compile([]byte(name.name))
		}
		h.topics[name.kind][name.name] = t
		h.topicsCost += name.cost()
	}
	if _, known := t.subscribers[c]; !known {
		t.subscribers[c] = subscription{}
		h.noteChangeLocked(name)
	}
	return t
}

// Subscribe starts a prepared subscription, and runs confirm before anybody can send it a message.
func (h *Broker) Subscribe(c Subscriber, user *access.User, kind TopicKind, name []byte, confirm func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.prepareLocked(c, topicName{kind, string(name)})
	t.subscribers[c] = subscription{user: user, confirmed: true}
	confirm()
}

// Unsubscribe removes a subscriber, and runs confirm after its last message. The other nodes learn of it in the background.
func (h *Broker) Unsubscribe(c Subscriber, kind TopicKind, name string, confirm func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t := h.topics[kind][name]; t != nil {
		delete(t.subscribers, c)
		if len(t.subscribers) == 0 {
			delete(h.topics[kind], name)
			h.topicsCost -= topicName{kind, name}.cost()
		}
		h.noteChangeLocked(topicName{kind, name})
		h.wakeAllLocked()
	}
	confirm()
}

// Size returns how many topics of a kind have subscribers at this node.
func (h *Broker) Size(kind TopicKind) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.topics[kind])
}

// Deliver does at this node what messages say.
func (h *Broker) Deliver(list []Message) []Answer {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.deliverLocked(list)
}

func (h *Broker) deliverLocked(list []Message) []Answer {
	tallies := make([]Answer, len(list))
	for i, n := range list {
		switch n.Kind {
		case ListChannels, ListPatterns:
			tallies[i] = listNames(h.topics[n.topicKind()], n.Channel)
		default:
			tallies[i].Count = h.spreadLocked(n)
		}
	}
	return tallies
}

// spreadLocked sends a message to all who may read the channel, or counts them.
func (h *Broker) spreadLocked(n Message) (receivers int64) {
	kind := n.topicKind()
	if t := h.topics[kind][string(n.Channel)]; t != nil {
		receivers += t.send(n, messageWords[kind], n.Channel, n.Message)
	}
	if !n.reachesPatterns() {
		return receivers
	}
	for name, t := range h.topics[PatternTopic] {
		if t.pattern.Match(n.Channel) {
			receivers += t.send(n, messageWords[PatternTopic], []byte(name), n.Channel, n.Message)
		}
	}
	return receivers
}

func (t *topic) send(n Message, parts ...any) (receivers int64) {
	text := wire.NewPush(parts...)
	for c, s := range t.subscribers {
		if !s.confirmed || !s.user.Subscribes(n.Channel) { // it may have lost the right since it subscribed
			continue
		}
		receivers++
		if n.Kind == sendMessage {
			c.Push(text)
		}
	}
	return receivers
}

// listNames returns the names of the topics that match a pattern, or all if it is nil.
func listNames[T any](topics map[string]T, match []byte) (e Answer) {
	var pattern *glob.Pattern
	if match != nil {
		pattern = glob.Compile(match)
	}
	size := 0
	for name := range topics {
		if pattern != nil && !pattern.Match([]byte(name)) {
			continue
		}
		size += len(name) + wire.ArgCost
		if size > MaxNames {
			return Answer{Over: true}
		}
		e.Names = append(e.Names, []byte(name))
	}
	return e
}

// join adds what another node has answered.
func (e *Answer) join(other Answer) {
	e.Count += other.Count
	e.Over = e.Over || other.Over
	if len(other.Names) > 0 {
		e.Names = slices.SortedFunc(slices.Values(append(e.Names, other.Names...)), bytes.Compare)
		e.Names = slices.CompactFunc(e.Names, bytes.Equal)
	}
}
