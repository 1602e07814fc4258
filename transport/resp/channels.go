package resp

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/op"
)

// The commands for channels, see hub.go.

// maxChannel is the maximum length of the name of a channel, and of a pattern, in bytes.
const maxChannel = op.MaxKey

const errLongChannel = failure("ERR a channel or pattern has 4096 bytes at most")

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
	for kind, what := range [topicKinds]string{"channels", "channels that match patterns", "shard channels"} {
		list = append(list,
			command{name: verbs[kind].subscribe, arity: -2, flags: "pubsub noscript loading stale", serve: subscribe(topicKind(kind)), summary: "Listens for messages to " + what + "."},
			command{name: verbs[kind].unsubscribe, arity: -1, flags: "pubsub noscript loading stale", serve: unsubscribe(topicKind(kind)), summary: "Stops listening for messages to " + what + "."},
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
		allowed = !slices.ContainsFunc(q.args, func(pattern []byte) bool { return !u.Reads(literalPrefix(pattern)) })
	}
	if !allowed {
		return &op.Error{Kind: op.KindForbidden, Message: "this user has no permissions to access one of the channels used as arguments"}
	}
	return nil
}

func publish(shard bool) handler {
	return func(c *conn, q query, r *reply) error {
		if len(q.args[0]) > maxChannel {
			return errLongChannel
		}
		r.integer(c.tellNodes(notice{Shard: shard, Channel: q.args[0], Message: q.args[1]})[0].Count)
		return nil
	}
}

// stepsPublish counts who would get the message now. The message leaves only after the transaction has succeeded.
func stepsPublish(shard bool) func(*attempt, query, *reply) error {
	return func(t *attempt, q query, r *reply) error {
		if len(q.args[0]) > maxChannel {
			return errLongChannel
		}
		n := notice{Shard: shard, Channel: slices.Clone(q.args[0]), Message: slices.Clone(q.args[1])}
		if !t.hold(n.Message) {
			return failureOf(t.err)
		}
		r.integer(t.conn.server.hub.tell(t.ctx, notice{Kind: countReceivers, Shard: shard, Channel: n.Channel})[0].Count)
		t.notices = append(slices.Clip(t.notices), n)
		return nil
	}
}

// publish sends the messages of a transaction that has succeeded.
func (t *attempt) publish() {
	if len(t.notices) > 0 {
		t.reader.server.hub.tell(t.ctx, t.notices...)
	}
}

// subscribe answers with a push for each name. A message can follow at once.
func subscribe(kind topicKind) handler {
	return func(c *conn, q query, _ *reply) error {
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

func (c *conn) subscribe(kind topicKind, name []byte) {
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
	c.server.hub.subscribe(c, kind, name, func() { c.confirm(verbs[kind].subscribe, name, s.count(kind)) })
}

// unsubscribe ends all subscriptions of the kind if there are no names.
func unsubscribe(kind topicKind) handler {
	return func(c *conn, q query, _ *reply) error {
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

func (c *conn) unsubscribe(kind topicKind, name string, confirm func()) {
	s := &c.subscriptions
	if _, known := s.names[kind][name]; !known {
		confirm()
		return
	}
	delete(s.names[kind], name)
	if aboutKeys(kind, []byte(name)) {
		c.server.keyEvents.leave()
	}
	c.server.hub.unsubscribe(c, kind, name, confirm)
	s.bytes -= costOf(kind, len(name))
	c.subscribed.Set(s.bytes)
}

// unsubscribeAll ends all subscriptions without an answer.
func (c *conn) unsubscribeAll() {
	if c.subscriptions.none() {
		return
	}
	for kind := range topicKinds {
		for name := range c.subscriptions.names[kind] {
			c.unsubscribe(kind, name, func() {})
		}
	}
	c.showSubscriptions()
}

// costOf returns what a subscription counts as memory, in bytes. A pattern counts eight times of what it takes (see glob), since each
// message at any node is compared with it. So nobody can have so many that messages wait for seconds.
func costOf(kind topicKind, length int) int {
	const entries = 256
	if kind == patternTopic {
		return entries + 2*length + 8*(length/64+1)*258*8
	}
	return entries + 2*length
}

func (c *conn) confirm(verb string, name []byte, count int) {
	if name == nil {
		c.push(newPush(verb, nil, count))
	} else {
		c.push(newPush(verb, name, count))
	}
}

// largePush is how many bytes a push may have without being written at once. So a message that goes to many subscribers takes little
// memory.
const largePush = 16 << 10

// push sends the client something that is no answer. If the client does not read, the connection ends.
func (c *conn) push(p *push) {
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
		for kind := range topicKinds {
			l.topics[kind] = len(c.subscriptions.names[kind])
		}
	})
}

// listens reports whether the connection is for subscribers only. That is so in RESP2, where clients cannot tell messages from answers.
func (c *conn) listens() bool { return c.proto < 3 && !c.subscriptions.none() }

// deaf returns why a connection that listens does not take a command, or "".
func (c *conn) deaf(q query) failure {
	if !c.listens() {
		return ""
	}
	switch q.name {
	case "subscribe", "unsubscribe", "psubscribe", "punsubscribe", "ssubscribe", "sunsubscribe", "ping", "quit", "reset":
		return ""
	}
	return failure("ERR Can't execute '" + q.fullName() + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
}

// tellNodes passes notices to all nodes. The answers of those that cannot be reached are missing.
func (c *conn) tellNodes(list ...notice) []tally {
	ctx, cancel := c.limited()
	defer cancel()
	return c.server.hub.tell(ctx, list...)
}

// channelList lists the channels that the user may read.
func channelList(shard bool) handler {
	return func(c *conn, q query, r *reply) error {
		n := notice{Kind: listChannels, Shard: shard}
		switch {
		case len(q.args) > 2:
			return failure("ERR unknown subcommand or wrong number of arguments for '" + string(q.args[0]) + "'. Try PUBSUB HELP.")
		case len(q.args) == 2:
			n.Channel = append([]byte{}, q.args[1]...)
		}
		found := c.tellNodes(n)[0]
		if found.Over {
			return errLongAnswer
		}
		r.bulks(slices.DeleteFunc(found.Names, func(name []byte) bool { return !c.session.User.Reads(name) }))
		return nil
	}
}

func patternCount(c *conn, _ query, r *reply) error {
	found := c.tellNodes(notice{Kind: listPatterns})[0]
	if found.Over {
		return errLongAnswer
	}
	r.integer(int64(len(found.Names)))
	return nil
}

func subscriberCounts(shard bool) handler {
	return func(c *conn, q query, r *reply) error {
		var list []notice
		for _, name := range q.args[1:] {
			if !c.session.User.Reads(name) {
				return failure("NOPERM this user has no permissions to access one of the channels used as arguments")
			}
			list = append(list, notice{Kind: countSubscribers, Shard: shard, Channel: name})
		}
		r.array(2 * len(list))
		for i, found := range c.tellNodes(list...) {
			r.bulk(list[i].Channel)
			r.integer(found.Count)
		}
		return nil
	}
}
