package sentinel

import (
	"slices"

	"github.com/ringraft/ringraft/internal/redis/glob"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

const (
	maxSubscriptions = 64  // of a connection; Redis has about 40 kinds of events
	maxName          = 256 // bytes of a channel or a pattern
)

// subscriptions are those of one connection.
type subscriptions struct{ channels, patterns []string }

func (s *subscriptions) count() int { return len(s.channels) + len(s.patterns) }

// add is SUBSCRIBE or PSUBSCRIBE. list is one of the two fields.
func (s *subscriptions) add(list *[]string, q request, r *wire.Reply) error {
	for _, name := range q.args {
		if !slices.Contains(*list, name) {
			if s.count() == maxSubscriptions || len(name) > maxName {
				return wire.Error("ERR a Sentinel takes 64 subscriptions per connection, with names of 256 bytes at most")
			}
			*list = append(*list, name)
		}
		push(r, q.name, name, s.count())
	}
	return nil
}

// remove is UNSUBSCRIBE or PUNSUBSCRIBE.
func (s *subscriptions) remove(list *[]string, q request, r *wire.Reply) error {
	names := q.args
	if len(names) == 0 {
		names = slices.Clone(*list)
	}
	if len(names) == 0 {
		push(r, q.name, nil, s.count())
	}
	for _, name := range names {
		*list = slices.DeleteFunc(*list, func(other string) bool { return other == name })
		push(r, q.name, name, s.count())
	}
	return nil
}

func (s *subscriptions) includes(channel string) bool {
	matches := func(pattern string) bool { return glob.Compile([]byte(pattern)).Match([]byte(channel)) }
	return slices.Contains(s.channels, channel) || slices.ContainsFunc(s.patterns, matches)
}

func (s *subscriptions) deliver(e event, r *wire.Reply) {
	if slices.Contains(s.channels, e.channel) {
		push(r, "message", e.channel, e.text)
	}
	for _, pattern := range s.patterns {
		if glob.Compile([]byte(pattern)).Match([]byte(e.channel)) {
			push(r, "pmessage", pattern, e.channel, e.text)
		}
	}
}

func push(r *wire.Reply, parts ...any) { r.B = append(r.B, wire.NewPush(parts...).In(r.Proto)...) }
