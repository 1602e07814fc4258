package resp

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/glob"
	"github.com/ringraft/ringraft/transport/resp/internal/pubsub"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// The commands for channels, see package pubsub.

// maxChannel is the maximum length of the name of a channel, and of a pattern, in bytes.
const maxChannel = op.MaxKey

const errLongChannel = wire.Error("ERR a channel or pattern has 4096 bytes at most")

func channelCommands() []command {
	list := []command{
		{name: "publish", arity: 3, flags: "pubsub stale fast may_replicate", serve: publish(false), steps: stepsPublish(false), summary: "Posts a message to a channel."},
		{name: "spublish", arity: 3, flags: "pubsub stale fast may_replicate", serve: publish(true), steps: stepsPublish(true), summary: "Posts a message to a shard channel."},
		{name: "pubsub", arity: -2, flags: "pubsub stale", subcommands: []subcommand{
			{"channels", -2, channelList(false)},
			{"numpat", 2, patternCount},
			{"numsub", -2, subscriberCounts(false)},
			{"shardchannels", -2, channelList(true)},
			{"shardnumsub", -2, subscriberCounts(true)},
		}, summary: "Tells of channels and their subscribers."},
	}
	for kind, what := range [pubsub.TopicKinds]string{"channels", "channels that match patterns", "shard channels"} {
		list = append(list,
			command{name: verbs[kind].subscribe, arity: -2, flags: "pubsub noscript loading stale", serve: subscribe(pubsub.TopicKind(kind)), summary: "Listens for messages to " + what + "."},
			command{name: verbs[kind].unsubscribe, arity: -1, flags: "pubsub noscript loading stale", serve: unsubscribe(pubsub.TopicKind(kind)), summary: "Stops listening for messages to " + what + "."},
		)
	}
	return list
}

// checkChannels refuses channels that this user may not use. A pattern needs the right for all channels that it can match.
func (q query) checkChannels(u *access.User) *op.Error {
	allowed := true
	switch q.name {
	case "publish", "spublish":
		allowed = u.Writes(q.args[0])
	case "subscribe", "ssubscribe":
		allowed = !slices.ContainsFunc(q.args, func(name []byte) bool { return !u.Reads(name) })
	case "psubscribe":
		allowed = !slices.ContainsFunc(q.args, func(pattern []byte) bool { return !u.Reads(glob.LiteralPrefix(pattern)) })
	}
	if !allowed {
		return &op.Error{Kind: op.KindForbidden, Message: "this user has no permissions to access one of the channels used as arguments"}
	}
	return nil
}

func publish(shard bool) handler {
	return func(c *conn, q query, r *wire.Reply) error {
		if len(q.args[0]) > maxChannel {
			return errLongChannel
		}
		r.Integer(c.tellNodes(pubsub.Message{Shard: shard, Channel: q.args[0], Message: q.args[1]})[0].Count)
		return nil
	}
}

// stepsPublish counts who would get the message now. The message leaves only after the transaction has succeeded.
func stepsPublish(shard bool) func(*attempt, query, *wire.Reply) error {
	return func(t *attempt, q query, r *wire.Reply) error {
		if len(q.args[0]) > maxChannel {
			return errLongChannel
		}
		n := pubsub.Message{Shard: shard, Channel: slices.Clone(q.args[0]), Message: slices.Clone(q.args[1])}
		if !t.hold(n.Message) {
			return wire.ErrorOf(t.err)
		}
		r.Integer(t.conn.server.hub.Send(t.ctx, pubsub.Message{Kind: pubsub.CountReceivers, Shard: shard, Channel: n.Channel})[0].Count)
		t.notices = append(slices.Clip(t.notices), n)
		return nil
	}
}

// publish sends the messages of a transaction that has succeeded.
func (t *attempt) publish() {
	if len(t.notices) > 0 {
		t.reader.server.hub.Send(t.ctx, t.notices...)
	}
}

// subscribe answers with a push for each name. A message can follow at once.
func subscribe(kind pubsub.TopicKind) handler {
	return func(c *conn, q query, _ *wire.Reply) error {
		if slices.ContainsFunc(q.args, func(name []byte) bool { return len(name) > maxChannel }) {
			return errLongChannel
		}
		defer c.showSubscriptions()
		for _, name := range q.args {
			if c.account.Ended() {
				return nil
			}
			c.subscribe(kind, name)
		}
		return nil
	}
}

func (c *conn) subscribe(kind pubsub.TopicKind, name []byte) {
	s := &c.subscriptions
	if s.names[kind] == nil {
		s.names[kind] = map[string]struct{}{}
	}
	if _, known := s.names[kind][string(name)]; !known {
		s.bytes += costOf(kind, len(name))
		c.subscribed.Set(s.bytes)
		s.names[kind][string(name)] = struct{}{}
		if aboutKeys(kind, name) {
			c.listenToKeys()
		}
	}
	c.server.hub.Subscribe(c, c.session.User, kind, name, func() { c.confirm(verbs[kind].subscribe, name, s.count(kind)) })
}

// unsubscribe ends all subscriptions of the kind if there are no names.
func unsubscribe(kind pubsub.TopicKind) handler {
	return func(c *conn, q query, _ *wire.Reply) error {
		defer c.showSubscriptions()
		verb, names := verbs[kind].unsubscribe, q.args
		if len(names) == 0 {
			for _, name := range slices.Sorted(maps.Keys(c.subscriptions.names[kind])) {
				names = append(names, []byte(name))
			}
		}
		for _, name := range names {
			c.unsubscribe(kind, string(name), func() { c.confirm(verb, name, c.subscriptions.count(kind)) })
		}
		if len(names) == 0 {
			c.confirm(verb, nil, c.subscriptions.count(kind))
		}
		return nil
	}
}

func (c *conn) unsubscribe(kind pubsub.TopicKind, name string, confirm func()) {
	s := &c.subscriptions
	if _, known := s.names[kind][name]; !known {
		confirm()
		return
	}
	delete(s.names[kind], name)
	if aboutKeys(kind, []byte(name)) {
		c.server.keyEvents.leave()
	}
	c.server.hub.Unsubscribe(c, kind, name, confirm)
	s.bytes -= costOf(kind, len(name))
	c.subscribed.Set(s.bytes)
}

// unsubscribeAll ends all subscriptions without an answer.
func (c *conn) unsubscribeAll() {
	if c.subscriptions.none() {
		return
	}
	for kind := range pubsub.TopicKinds {
		for name := range c.subscriptions.names[kind] {
			c.unsubscribe(kind, name, func() {})
		}
	}
	c.showSubscriptions()
}

// costOf returns what a subscription counts as memory, in bytes. A pattern counts eight times of what it takes (see glob), since each
// message at any node is compared with it. So nobody can have so many that messages wait for seconds.
func costOf(kind pubsub.TopicKind, length int) int {
	const entries = 256
	if kind == pubsub.PatternTopic {
		return entries + 2*length + 8*(length/64+1)*258*8
	}
	return entries + 2*length
}

func (c *conn) confirm(verb string, name []byte, count int) {
	if name == nil {
		c.Push(wire.NewPush(verb, nil, count))
	} else {
		c.Push(wire.NewPush(verb, name, count))
	}
}

// largePush is how many bytes a push may have without being written at once. So a message that goes to many subscribers takes little
// memory.
const largePush = 16 << 10

// Push sends the client something that is no answer. If the client does not read, the connection ends.
func (c *conn) Push(p *wire.Push) {
	size, ok := c.out.push(p)
	switch {
	case !ok:
		if c.server.hanging.Allow() {
			c.log.Warn("connection closed: the client does not read the messages of its channels; look whether it hangs")
		}
		c.behind.Store(true)
		c.out.cut(fmt.Sprintf("this client does not read the messages of its channels: more than %d bytes wait", c.server.cfg.MaxUnsent))
		c.GiveUp()
	case size > largePush:
		c.out.writer.Flush()
	}
}

// showSubscriptions updates what CLIENT LIST shows.
func (c *conn) showSubscriptions() {
	c.relabel(func(l *label) {
		for kind := range pubsub.TopicKinds {
			l.topics[kind] = len(c.subscriptions.names[kind])
		}
	})
}

// listens reports whether the connection is for subscribers only. That is so in RESP2, where clients cannot tell messages from answers.
func (c *conn) listens() bool { return c.proto < 3 && !c.subscriptions.none() }

// deaf returns why a connection that listens does not take a command, or "".
func (c *conn) deaf(q query) wire.Error {
	if !c.listens() {
		return ""
	}
	switch q.name {
	case "subscribe", "unsubscribe", "psubscribe", "punsubscribe", "ssubscribe", "sunsubscribe", "ping", "quit", "reset":
		return ""
	}
	return wire.Error("ERR Can't execute '" + q.fullName() + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
}

// tellNodes passes notices to all nodes. The answers of those that cannot be reached are missing.
func (c *conn) tellNodes(list ...pubsub.Message) []pubsub.Answer {
	ctx, cancel := c.limited()
	defer cancel()
	return c.server.hub.Send(ctx, list...)
}

// channelList lists the channels that the user may read.
func channelList(shard bool) handler {
	return func(c *conn, q query, r *wire.Reply) error {
		n := pubsub.Message{Kind: pubsub.ListChannels, Shard: shard}
		switch {
		case len(q.args) > 2:
			return wire.Error("ERR unknown subcommand or wrong number of arguments for '" + string(q.args[0]) + "'. Try PUBSUB HELP.")
		case len(q.args) == 2:
			n.Channel = append([]byte{}, q.args[1]...)
		}
		found := c.tellNodes(n)[0]
		if found.Over {
			return wire.ErrLongAnswer
		}
		r.Bulks(slices.DeleteFunc(found.Names, func(name []byte) bool { return !c.session.User.Reads(name) }))
		return nil
	}
}

func patternCount(c *conn, _ query, r *wire.Reply) error {
	found := c.tellNodes(pubsub.Message{Kind: pubsub.ListPatterns})[0]
	if found.Over {
		return wire.ErrLongAnswer
	}
	r.Integer(int64(len(found.Names)))
	return nil
}

func subscriberCounts(shard bool) handler {
	return func(c *conn, q query, r *wire.Reply) error {
		var list []pubsub.Message
		for _, name := range q.args[1:] {
			if !c.session.User.Reads(name) {
				return wire.Error("NOPERM this user has no permissions to access one of the channels used as arguments")
			}
			list = append(list, pubsub.Message{Kind: pubsub.CountSubscribers, Shard: shard, Channel: name})
		}
		r.Array(2 * len(list))
		for i, found := range c.tellNodes(list...) {
			r.Bulk(list[i].Channel)
			r.Integer(found.Count)
		}
		return nil
	}
}

// subscriptions are the topics of a connection.
type subscriptions struct {
	names [pubsub.TopicKinds]map[string]struct{} // used only by the reader
	bytes int                                    // of memory, for names and what the hub has
}

// count returns the number that a confirmation has: shard channels count for themselves.
func (s *subscriptions) count(kind pubsub.TopicKind) int {
	if kind == pubsub.ShardTopic {
		return len(s.names[pubsub.ShardTopic])
	}
	return len(s.names[pubsub.ChannelTopic]) + len(s.names[pubsub.PatternTopic])
}

func (s *subscriptions) none() bool {
	return s.count(pubsub.ChannelTopic)+s.count(pubsub.ShardTopic) == 0
}

// verbs are the first words of confirmations, by kind.
var verbs = [pubsub.TopicKinds]struct{ subscribe, unsubscribe string }{
	{"subscribe", "unsubscribe"}, {"psubscribe", "punsubscribe"}, {"ssubscribe", "sunsubscribe"},
}
