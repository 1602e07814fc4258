// Package pubsub has the channels of Redis clients. A message goes to the subscribers at this node, and once to each other node, which does
// the same there.
//
// Nothing is stored, and nothing is sent again. Each node gets the messages of another one in their order, and at most once.
package pubsub

import (
	"bytes"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/transport/resp/internal/glob"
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

// topic is a channel or pattern with its subscribers at this node, and the users that they were when they subscribed.
type topic struct {
	pattern     *glob.Pattern // of a patternTopic
	subscribers map[Subscriber]*access.User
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

// Message is a message to a channel, or a question about channels. All nodes get it.
type Message struct {
	Kind    MessageKind `codec:"kind"`
	Shard   bool        `codec:"shard,omitempty"`
	Channel []byte      `codec:"channel,omitempty"`
	Message []byte      `codec:"message,omitempty"`
}

func (n Message) size() int { return len(n.Channel) + len(n.Message) + wire.ArgCost }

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
	fanOut *fanOut

	mu     sync.Mutex
	topics [TopicKinds]map[string]*topic
	heard  map[string]delivery // the last one of each other node
}

func New(node Peers, memory *budget.Budget) *Broker {
	return &Broker{fanOut: newFanOut(node, memory), heard: map[string]delivery{}}
}

// Subscribe adds a subscriber, and runs confirm before anybody can send it a message.
func (h *Broker) Subscribe(c Subscriber, user *access.User, kind TopicKind, name []byte, confirm func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.topics[kind][string(name)]
	if t == nil {
		t = &topic{subscribers: map[Subscriber]*access.User{}}
		if kind == PatternTopic {
			t.pattern = glob.Compile(name)
		}
		if h.topics[kind] == nil {
			h.topics[kind] = map[string]*topic{}
		}
		h.topics[kind][string(name)] = t
	}
	t.subscribers[c] = user
	confirm()
}

// Unsubscribe removes a subscriber, and runs confirm after its last message.
func (h *Broker) Unsubscribe(c Subscriber, kind TopicKind, name string, confirm func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t := h.topics[kind][name]; t != nil {
		if delete(t.subscribers, c); len(t.subscribers) == 0 {
			delete(h.topics[kind], name)
		}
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
			tallies[i] = h.listLocked(n)
		default:
			tallies[i].Count = h.spreadLocked(n)
		}
	}
	return tallies
}

// spreadLocked sends a message to all who may read the channel, or counts them.
func (h *Broker) spreadLocked(n Message) (receivers int64) {
	kind := ChannelTopic
	if n.Shard {
		kind = ShardTopic
	}
	if t := h.topics[kind][string(n.Channel)]; t != nil {
		receivers += t.send(n, messageWords[kind], n.Channel, n.Message)
	}
	if n.Shard || n.Kind == CountSubscribers {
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
	for c, user := range t.subscribers {
		if !user.Subscribes(n.Channel) { // it has lost the right since it subscribed
			continue
		}
		receivers++
		if n.Kind == sendMessage {
			c.Push(text)
		}
	}
	return receivers
}

func (h *Broker) listLocked(n Message) (e Answer) {
	kind, pattern := ChannelTopic, (*glob.Pattern)(nil)
	switch {
	case n.Kind == ListPatterns:
		kind = PatternTopic
	case n.Shard:
		kind = ShardTopic
	}
	if n.Channel != nil {
		pattern = glob.Compile(n.Channel)
	}
	size := 0
	for name := range h.topics[kind] {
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
