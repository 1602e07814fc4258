package resp

import (
	"bytes"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/budget"
)

// Channels. A message goes to the subscribers at this node, and once to each other node, which does the same there. Nothing is stored,
// and nothing is sent again: see relay.go.

// topicKind is what one can subscribe to. Shard channels are channels with names of their own: here every node serves all of them.
type topicKind int

const (
	channelTopic topicKind = iota
	patternTopic
	shardTopic
	topicKinds
)

// verbs are the first words of what subscribers get, by kind.
var verbs = [topicKinds]struct{ subscribe, unsubscribe, message string }{
	{"subscribe", "unsubscribe", "message"},
	{"psubscribe", "punsubscribe", "pmessage"},
	{"ssubscribe", "sunsubscribe", "smessage"},
}

// topic is a channel or pattern with its subscribers at this node, and the users that they were when they subscribed.
type topic struct {
	pattern     *glob // of a patternTopic
	subscribers map[*conn]*access.User
}

// noticeKind says what the nodes do with a notice.
type noticeKind int

const (
	sendMessage      noticeKind = iota // the answer is the number of receivers
	countReceivers                     // who would get a message?
	countSubscribers                   // the same, without patterns
	listChannels                       // those that match Channel, a pattern, or all if it is nil
	listPatterns
)

// notice is a message to a channel, or a question about channels. All nodes get it.
type notice struct {
	Kind    noticeKind `codec:"kind"`
	Shard   bool       `codec:"shard,omitempty"`
	Channel []byte     `codec:"channel,omitempty"`
	Message []byte     `codec:"message,omitempty"`
}

func (n notice) size() int { return len(n.Channel) + len(n.Message) + argCost }

// tally is the answer of a node, or of all, to a notice.
type tally struct {
	Count int64    `codec:"count,omitempty"`
	Names [][]byte `codec:"names,omitempty"`
	Over  bool     `codec:"over,omitempty"` // there are too many names
}

// maxNames is how many bytes of names a node lists.
const maxNames = 16 << 20

// hub has the subscribers of a node.
type hub struct {
	relay *relay

	mu     sync.Mutex
	topics [topicKinds]map[string]*topic
	heard  map[string]delivery // the last one of each other node
}

func newHub(node Node, memory *budget.Budget) *hub {
	return &hub{relay: newRelay(node, memory), heard: map[string]delivery{}}
}

// subscribe adds a subscriber, and runs confirm before anybody can send it a message.
func (h *hub) subscribe(c *conn, kind topicKind, name []byte, confirm func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.topics[kind][string(name)]
	if t == nil {
		t = &topic{subscribers: map[*conn]*access.User{}}
		if kind == patternTopic {
			t.pattern = newGlob(name)
		}
		if h.topics[kind] == nil {
			h.topics[kind] = map[string]*topic{}
		}
		h.topics[kind][string(name)] = t
	}
	t.subscribers[c] = c.session.User
	confirm()
}

// unsubscribe removes a subscriber, and runs confirm after its last message.
func (h *hub) unsubscribe(c *conn, kind topicKind, name string, confirm func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t := h.topics[kind][name]; t != nil {
		if delete(t.subscribers, c); len(t.subscribers) == 0 {
			delete(h.topics[kind], name)
		}
	}
	confirm()
}

// size returns how many topics of a kind have subscribers at this node.
func (h *hub) size(kind topicKind) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.topics[kind])
}

// hear does at this node what notices say.
func (h *hub) hear(list []notice) []tally {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.hearLocked(list)
}

func (h *hub) hearLocked(list []notice) []tally {
	tallies := make([]tally, len(list))
	for i, n := range list {
		switch n.Kind {
		case listChannels, listPatterns:
			tallies[i] = h.listLocked(n)
		default:
			tallies[i].Count = h.spreadLocked(n)
		}
	}
	return tallies
}

// spreadLocked sends a message to all who may read the channel, or counts them.
func (h *hub) spreadLocked(n notice) (receivers int64) {
	kind := channelTopic
	if n.Shard {
		kind = shardTopic
	}
	if t := h.topics[kind][string(n.Channel)]; t != nil {
		receivers += t.send(n, verbs[kind].message, n.Channel, n.Message)
	}
	if n.Shard || n.Kind == countSubscribers {
		return receivers
	}
	for name, t := range h.topics[patternTopic] {
		if t.pattern.match(n.Channel) {
			receivers += t.send(n, verbs[patternTopic].message, []byte(name), n.Channel, n.Message)
		}
	}
	return receivers
}

func (t *topic) send(n notice, parts ...any) (receivers int64) {
	text := newPush(parts...)
	for c, user := range t.subscribers {
		if !user.Reads(n.Channel) { // it has lost the right since it subscribed
			continue
		}
		receivers++
		if n.Kind == sendMessage {
			c.push(text)
		}
	}
	return receivers
}

func (h *hub) listLocked(n notice) (e tally) {
	kind, pattern := channelTopic, (*glob)(nil)
	switch {
	case n.Kind == listPatterns:
		kind = patternTopic
	case n.Shard:
		kind = shardTopic
	}
	if n.Channel != nil {
		pattern = newGlob(n.Channel)
	}
	size := 0
	for name := range h.topics[kind] {
		if pattern != nil && !pattern.match([]byte(name)) {
			continue
		}
		if size += len(name) + argCost; size > maxNames {
			return tally{Over: true}
		}
		e.Names = append(e.Names, []byte(name))
	}
	return e
}

// join adds what another node has answered.
func (e *tally) join(other tally) {
	e.Count += other.Count
	e.Over = e.Over || other.Over
	if len(other.Names) > 0 {
		e.Names = slices.SortedFunc(slices.Values(append(e.Names, other.Names...)), bytes.Compare)
		e.Names = slices.CompactFunc(e.Names, bytes.Equal)
	}
}

// push is an array that a client gets without having asked for it. Its parts are texts, numbers, lists of texts, and nil for nothing. Subscribers share
// its memory.
type push struct {
	parts []any
	texts [4][]byte // by version of the protocol
}

func newPush(parts ...any) *push { return &push{parts: parts} }

// in returns the push in a version of the protocol.
func (p *push) in(proto int) []byte {
	if p.texts[proto] != nil {
		return p.texts[proto]
	}
	r := reply{proto: proto}
	r.array(len(p.parts))
	if proto > 2 {
		r.b[0] = '>'
	}
	for _, part := range p.parts {
		switch part := part.(type) {
		case string:
			r.text(part)
		case []byte:
			r.bulk(part)
		case int:
			r.integer(int64(part))
		case [][]byte:
			if part == nil {
				r.null()
			} else {
				r.bulks(part)
			}
		default:
			r.null()
		}
	}
	p.texts[proto] = r.b
	return r.b
}

// subscriptions are the topics of a connection.
type subscriptions struct {
	names [topicKinds]map[string]struct{} // used only by the reader
	bytes int                             // of memory, for names and what the hub has
}

// count returns the number that a confirmation has: shard channels count for themselves.
func (s *subscriptions) count(kind topicKind) int {
	if kind == shardTopic {
		return len(s.names[shardTopic])
	}
	return len(s.names[channelTopic]) + len(s.names[patternTopic])
}

func (s *subscriptions) none() bool { return s.count(channelTopic)+s.count(shardTopic) == 0 }
