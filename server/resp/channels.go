package resp

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/exec"
	"github.com/ringraft/ringraft/server/resp/internal/keyevents"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/topology"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// The commands for channels, see package pubsub.

// ofSubscriptions are the flags of the commands that begin or end subscriptions.
const ofSubscriptions = command.PubSub | command.NoScript | command.Loading | command.Stale | command.NoMulti | command.WhileSubscribed |
	command.PassesSubscribes

func channelCommands() []row {
	return []row{
		{Name: "pubsub", Arity: -2, Summary: "Describes channels and their subscribers.",
			Flags: command.PubSub | command.Stale, subcommands: []subcommand{
				{Name: "channels", Arity: -2, Summary: "Lists the channels that have subscribers.", serve: channelList(false)},
				{Name: "numpat", Arity: 2, Summary: "Counts the patterns that have subscribers.", serve: patternCount},
				{Name: "numsub", Arity: -2, Summary: "Counts the subscribers of channels.", serve: subscriberCounts(false)},
				{Name: "shardchannels", Arity: -2, Summary: "Lists the shard channels that have subscribers.", serve: channelList(true)},
				{Name: "shardnumsub", Arity: -2, Summary: "Counts the subscribers of shard channels.", serve: subscriberCounts(true)},
			}},
		{Name: "subscribe", Arity: -2, Summary: "Subscribes to channels.",
			Flags: ofSubscriptions, Shown: "-no_multi", Permits: maySubscribe(pubsub.ChannelTopic), serve: subscribe(pubsub.ChannelTopic)},
		{Name: "unsubscribe", Arity: -1, Summary: "Ends subscriptions to channels.",
			Flags: ofSubscriptions, Shown: "-no_multi", serve: unsubscribe(pubsub.ChannelTopic)},
		{Name: "psubscribe", Arity: -2, Summary: "Subscribes to the channels that match patterns.",
			Flags: ofSubscriptions, Shown: "-no_multi", Permits: maySubscribe(pubsub.PatternTopic), serve: subscribe(pubsub.PatternTopic)},
		{Name: "punsubscribe", Arity: -1, Summary: "Ends subscriptions to patterns.",
			Flags: ofSubscriptions, Shown: "-no_multi", serve: unsubscribe(pubsub.PatternTopic)},
		{Name: "ssubscribe", Arity: -2, Summary: "Subscribes to shard channels.",
			Flags: ofSubscriptions, ShardChannels: command.AllKeys, KeyFlags: "not_key", Shown: "-no_multi", Permits: maySubscribe(pubsub.ShardTopic),
			serve: subscribe(pubsub.ShardTopic)},
		{Name: "sunsubscribe", Arity: -1, Summary: "Ends subscriptions to shard channels.",
			Flags: ofSubscriptions | command.AnySlot, ShardChannels: command.AllKeys, KeyFlags: "not_key", Shown: "-no_multi",
			serve: unsubscribe(pubsub.ShardTopic)},
	}
}

// maySubscribe returns the check of a user's rights.
func maySubscribe(kind pubsub.TopicKind) func(*access.User, [][]byte) bool {
	return func(u *access.User, names [][]byte) bool {
		return !slices.ContainsFunc(names, func(name []byte) bool {
			if kind == pubsub.PatternTopic {
				return !u.SubscribesPattern(name)
			}
			return !u.Subscribes(name)
		})
	}
}

// publishAll sends the messages that are not part of their transaction's commit.
func (s *Server) publishAll(ctx context.Context, messages []exec.Message) {
	for _, m := range messages {
		if m.Monitors {
			s.monitors.show(s.cfg.Cluster.Now, m.Message)
		}
		if m.Miss {
			s.hub.Deliver([]pubsub.Message{{Channel: m.Channel, Message: m.Message, Audience: s.clusterAudience(m.Slot)}})
		}
	}
	s.hub.Send(ctx, channelMessages(messages)...)
}

func channelMessages(messages []exec.Message) []pubsub.Message {
	list := make([]pubsub.Message, 0, len(messages))
	for _, m := range messages {
		message := pubsub.Message{Shard: m.Shard, Channel: m.Channel, Message: m.Message, Publisher: m.Publisher.ID, Epoch: m.Publisher.Epoch}
		if m.Miss {
			message.Audience = pubsub.PlainClients
		}
		if !m.Monitors {
			list = append(list, message)
		}
	}
	return list
}

// messageLog is a broker as the executor sees it.
type messageLog struct{ broker *pubsub.Broker }

func (l messageLog) EncodeCommit(messages []exec.Message) []byte {
	return l.broker.EncodeCommit(channelMessages(messages))
}

func (l messageLog) AwaitCommit(ctx context.Context, at op.GroupIndex, messages []exec.Message) {
	l.broker.AwaitCommit(ctx, at, channelMessages(messages))
}

// Audience implements pubsub.Subscriber.
func (c *conn) Audience() pubsub.Audience { return c.port.audience() }

// Disconnect implements pubsub.Subscriber. The client gets the messages in front of the gap, and no error, which libraries do not expect.
func (c *conn) Disconnect(reason string) {
	if c.server.gaps.Allow() {
		c.log().Warn("subscribers are disconnected, because they may have missed messages", "reason", reason)
	}
	c.GiveUp()
}

// subscribe answers with a push for each name, see confirmations.go.
func subscribe(kind pubsub.TopicKind) handler {
	return func(c *conn, q command.Request, _ *wire.Reply) error {
		if slices.ContainsFunc(q.Args, func(name []byte) bool { return len(name) > command.MaxChannel }) {
			c.releaseReplies()
			return command.ErrLongChannel
		}
		c.claimSubscriptions()
		defer c.releaseSubscriptions()
		defer c.showSubscriptions()
		for _, name := range q.Args {
			if c.session.Account.Ended() {
				return nil
			}
			c.subscribe(kind, name)
			c.confirmSubscribe(kind, string(name))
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
		s.memory.Grow(s.bytes)
		s.names[kind][string(name)] = struct{}{}
		if keyevents.CanReach(kind, name) {
			c.port.keyEvents.Subscribe()
		}
	}
	if kind == pubsub.ShardTopic {
		s.noteShardChannel(name)
	}
	c.server.hub.Prepare(c, kind, name)
}

// unsubscribe ends all subscriptions of the kind if there are no names.
func unsubscribe(kind pubsub.TopicKind) handler {
	return func(c *conn, q command.Request, _ *wire.Reply) error {
		c.claimSubscriptions()
		defer c.releaseSubscriptions()
		defer c.showSubscriptions()
		names := q.Args
		if len(names) == 0 {
			for _, name := range slices.Sorted(maps.Keys(c.subscriptions.names[kind])) {
				names = append(names, []byte(name))
			}
		}
		for _, name := range names {
			c.unsubscribe(kind, string(name))
			c.confirmUnsubscribe(kind, name)
		}
		if len(names) == 0 {
			c.confirmUnsubscribe(kind, nil)
		}
		return nil
	}
}

// unsubscribe forgets a subscription. The caller tells the broker.
func (c *conn) unsubscribe(kind pubsub.TopicKind, name string) {
	s := &c.subscriptions
	if _, known := s.names[kind][name]; !known {
		return
	}
	delete(s.names[kind], name)
	if keyevents.CanReach(kind, []byte(name)) {
		c.port.keyEvents.Unsubscribe()
	}
	s.bytes -= costOf(kind, len(name))
	s.memory.Set(s.bytes)
}

// unsubscribeAll ends all subscriptions, and MONITOR, without an answer.
func (c *conn) unsubscribeAll() {
	c.releaseReplies()
	c.server.monitors.remove(c)
	c.claimSubscriptions()
	defer c.releaseSubscriptions()
	if c.subscriptions.none() {
		return
	}
	for kind := range pubsub.TopicKinds {
		for name := range c.subscriptions.names[kind] {
			c.unsubscribe(kind, name)
			c.server.hub.Unsubscribe(c, kind, name, func() {})
		}
	}
	c.showSubscriptions()
}

// costOf returns what a subscription counts as memory, in bytes. A pattern counts eight times of what it takes (see glob), since each
// message at any node may be compared with it. So nobody can have so many that messages wait for seconds.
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

// showSubscriptions updates what CLIENT LIST shows.
func (c *conn) showSubscriptions() {
	c.session.Relabel(func(l *session.Label) {
		for kind := range pubsub.TopicKinds {
			l.Topics[kind] = len(c.subscriptions.names[kind])
		}
	})
}

// tellNodes passes notices to all nodes. The answers of those that cannot be reached are missing. Cluster clients ask each
// port themselves.
func (c *conn) tellNodes(list ...pubsub.Message) []pubsub.Answer {
	if c.port.inRange() {
		for i := range list {
			list[i].Audience = c.Audience()
		}
	}
	if c.session.ClusterPort {
		return c.server.hub.Deliver(list)
	}
	ctx, cancel := c.session.Time.Usual()
	defer cancel()
	return c.server.hub.Send(ctx, list...)
}

// channelList lists the channels that the user may read.
func channelList(shard bool) handler {
	return func(c *conn, q command.Request, r *wire.Reply) error {
		n := pubsub.Message{Kind: pubsub.ListChannels, Shard: shard}
		switch {
		case len(q.Args) > 2:
			return wire.Error("ERR unknown subcommand or wrong number of arguments for '" + string(q.Args[0]) + "'. Try PUBSUB HELP.")
		case len(q.Args) == 2:
			n.Channel = append([]byte{}, q.Args[1]...)
		}
		found := c.tellNodes(n)[0]
		if found.Over {
			return wire.LongAnswer(pubsub.MaxNames)
		}
		r.Bulks(slices.DeleteFunc(found.Names, func(name []byte) bool { return !c.session.User().Subscribes(name) }))
		return nil
	}
}

func patternCount(c *conn, _ command.Request, r *wire.Reply) error {
	found := c.tellNodes(pubsub.Message{Kind: pubsub.ListPatterns})[0]
	if found.Over {
		return wire.LongAnswer(pubsub.MaxNames)
	}
	r.Integer(int64(len(found.Names)))
	return nil
}

func subscriberCounts(shard bool) handler {
	return func(c *conn, q command.Request, r *wire.Reply) error {
		var list []pubsub.Message
		for _, name := range q.Args[1:] {
			if !c.session.User().Subscribes(name) {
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
	mu     sync.Mutex
	claims int // while there are any, the reading goroutine owns the other fields. Otherwise mu guards them

	checked *topology.View // has all shard channels at this port, or is nil
	names   [pubsub.TopicKinds]map[string]struct{}
	bytes   int // of memory, for names and what the hub has
	memory  budget.Part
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
