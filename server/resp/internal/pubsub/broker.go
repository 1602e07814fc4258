// Package pubsub has the channels of Redis clients. A subscriber gets every message, or it is disconnected.
//
// A message takes one of two ways:
//
//   - PUBLISH goes to the subscribers at this node, and on a link to each other node that has subscribers for it (link.go).
//   - The messages of a transaction or script go through its group's log, so they arrive in commit order (commits.go).
//
// A node keeps a directory of each other node's topics:
//
//  1. It registers at that node, and again after each new connection to it.
//  2. That node announces all its topics, and then each change. It confirms a subscription after the announcement has arrived.
//  3. It does not wait for a slow node. Instead, it asks that node to send all messages.
//
// A node without a valid directory gets all messages. It may have just started, or have too many topics.
//
// See docs/decisions/0100-slow-machines.md.
package pubsub

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/glob"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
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

// Subscriber is a client that gets messages. Its methods must neither block nor call the broker.
type Subscriber interface {
	Push(p *wire.Push)
	// Disconnect ends the connection, because it may have missed a message. No later push may reach the client.
	Disconnect(reason string)
	Audience() Audience
}

// Audience selects subscribers by their port. Each port has its own keyspace events.
type Audience int

const (
	allClients Audience = iota
	PlainClients
	firstClusterPort
)

// ClusterClients returns the audience of a port in the range of cluster ports.
func ClusterClients(index int) Audience { return firstClusterPort + Audience(index) }

func (a Audience) has(c Subscriber) bool { return a == allClients || a == c.Audience() }

// topicsAmong returns the topics that have a subscriber in the audience.
func (a Audience) topicsAmong(topics map[string]*topic) map[string]*topic {
	if a == allClients {
		return topics
	}
	own := map[string]*topic{}
	for name, t := range topics {
		for c := range t.subscribers {
			if a.has(c) {
				own[name] = t
				break
			}
		}
	}
	return own
}

// topic is a channel or pattern with its subscribers at this node.
type topic struct {
	isPattern   bool
	subscribers map[Subscriber]subscription
}

type subscription struct {
	user      *access.User // of the subscriber when it subscribed
	confirmed time.Time    // zero while it gets no messages
}

// MessageKind says what the nodes do with a message.
type MessageKind int

const (
	sendMessage      MessageKind = iota // the answer is the number of receivers
	CountReceivers                      // who would get a message?
	CountSubscribers                    // the same, without patterns
	ListChannels                        // those that match Channel, a pattern, or all if it is nil
	ListPatterns

	// Only nodes send these.
	commitFence   // Commit has a message to Channel
	gapNotice     // messages were lost
	backlogOpen   // the sender has a backlog for the node in Channel
	backlogClosed // that was delivered

	overtakenMessage // its subscribers are disconnected. It never leaves a node
)

// ageMargin is taken off the age of a message, since the clocks of two nodes differ in speed.
const ageMargin = 100 * time.Millisecond

// Message is a message to a channel, or a question about channels.
type Message struct {
	Kind    MessageKind `codec:"kind"`
	Shard   bool        `codec:"shard,omitempty"`
	Channel []byte      `codec:"channel,omitempty"`
	Message []byte      `codec:"message,omitempty"`

	Audience Audience       `codec:"audience,omitempty"`
	Age      time.Duration  `codec:"age,omitempty"` // how long it has waited on a link. It is not for younger subscriptions
	Commit   *op.GroupIndex `codec:"commit,omitempty"`

	// These are a messagelog.Publisher, see epochs.go.
	Publisher uint64 `codec:"p,omitempty"`
	Epoch     uint64 `codec:"e,omitempty"`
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
	backlogs       backlogs

	log       Log
	lifetime  context.Context          // of followers
	committed caller.Seen              // this node's last commits with messages
	follower  atomic.Pointer[follower] // nil without subscribers; changed under mu

	mu         sync.Mutex
	topics     [TopicKinds]map[string]*topic
	patterns   glob.Index              // the names of topics[PatternTopic]
	topicsCost int                     // see topicName.cost
	announcers map[string]*announcer   // by registered node
	heard      map[string]linkPosition // the last message of each other node
	epochs     publisherEpochs
}

// New returns a broker without subscribers. memory may be nil.
func New(others *peers.Set, memory *budget.Budget) *Broker {
	h := &Broker{
		peers:          others,
		memory:         memory.Open(nil),
		directoryBytes: maxDirectoryBytes,
		announcers:     map[string]*announcer{},
		heard:          map[string]linkPosition{},
		epochs:         publisherEpochs{},
	}
	h.backlogs = backlogs{links: h.allLinks, own: map[*link]bool{}, witnessed: map[foreignBacklog]int{}}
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
		t = &topic{subscribers: map[Subscriber]subscription{}, isPattern: name.kind == PatternTopic}
		if t.isPattern {
			h.patterns.Add(name.name)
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
	s := t.subscribers[c]
	s.user = user
	if s.confirmed.IsZero() {
		s.confirmed = time.Now()
	}
	t.subscribers[c] = s
	confirm()
}

// Suspend is Unsubscribe, but leaves the subscription prepared.
func (h *Broker) Suspend(c Subscriber, kind TopicKind, name string, confirm func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.prepareLocked(c, topicName{kind, name})
	t.subscribers[c] = subscription{}
	confirm()
}

// Disconnect disconnects the subscribers of some topics.
func (h *Broker) Disconnect(audience Audience, affected func(kind TopicKind, name []byte) bool, reason string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := time.Now()
	for kind := range TopicKinds {
		for name, t := range h.topics[kind] {
			if affected(kind, []byte(name)) {
				t.disconnect(audience, time.Time{}, now, reason)
			}
		}
	}
}

func (h *Broker) disconnectAll(reason string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.disconnectLocked(time.Time{}, time.Now(), reason)
}

// disconnectLocked disconnects the clients that have subscribed within a period.
func (h *Broker) disconnectLocked(from, until time.Time, reason string) {
	for _, topics := range h.topics {
		for _, t := range topics {
			t.disconnect(allClients, from, until, reason)
		}
	}
}

func (t *topic) disconnect(audience Audience, from, until time.Time, reason string) {
	for c, s := range t.subscribers {
		if s.confirmed.IsZero() || s.confirmed.Before(from) || s.confirmed.After(until) || !audience.has(c) {
			continue
		}
		t.subscribers[c] = subscription{}
		c.Disconnect(reason)
	}
}

// Unsubscribe removes a subscriber, and runs confirm after its last message. The other nodes learn of it in the background.
func (h *Broker) Unsubscribe(c Subscriber, kind TopicKind, name string, confirm func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t := h.topics[kind][name]; t != nil {
		delete(t.subscribers, c)
		if len(t.subscribers) == 0 {
			h.removeLocked(topicName{kind, name})
		}
		h.noteChangeLocked(topicName{kind, name})
		h.wakeAllLocked()
	}
	confirm()
}

func (h *Broker) removeLocked(name topicName) {
	delete(h.topics[name.kind], name.name)
	h.topicsCost -= name.cost()
	if name.kind == PatternTopic {
		h.patterns.Remove(name.name)
	}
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
	tallies := make([]Answer, len(list))
	for i, n := range list {
		tallies[i] = h.answerLocked(n)
	}
	return tallies
}

func (h *Broker) answerLocked(m Message) Answer {
	if m.Kind == ListChannels || m.Kind == ListPatterns {
		return listNames(m.Audience.topicsAmong(h.topics[m.topicKind()]), m.Channel)
	}
	if h.epochs.overtaken(m) {
		m.Kind = overtakenMessage
	}
	receivers := h.spreadLocked(m)
	if receivers > 0 {
		h.epochs.noteDelivered(m)
	}
	return Answer{Count: receivers}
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
	for name := range h.patterns.Matching(n.Channel) {
		receivers += h.topics[PatternTopic][name].send(n, messageWords[PatternTopic], name, n.Channel, n.Message)
	}
	return receivers
}

func (t *topic) send(n Message, parts ...any) (receivers int64) {
	text := wire.NewMessage(n.Publisher, parts...)
	for c, s := range t.subscribers {
		if s.confirmed.IsZero() || !n.Audience.has(c) || n.Age > 0 && time.Since(s.confirmed) < n.Age {
			continue
		}
		if t.isPattern && s.user.SkipsChannel(n.Channel) {
			continue
		}
		if !s.user.Subscribes(n.Channel) {
			c.Disconnect("the user has lost the right to a channel")
			continue
		}
		if n.Kind == overtakenMessage {
			c.Disconnect("a commit with an unknown outcome has arrived behind a later message of its client")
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
