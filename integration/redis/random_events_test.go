package redis

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// The keyspace events of random programs, see random_test.go.

// keyEvents are the names of the events in their order, by key and kind of channel.
type keyEvents map[keyChannel][]string

type keyChannel struct{ key, kind string }

const keyspaceKind, keyeventKind = "__keyspace@0__", "__keyevent@0__"

// keyListener collects the events of one server.
type keyListener struct {
	writer *redisconn.Conn
	marks  int // rounds of them so far

	mu     sync.Mutex
	events keyEvents
	err    error // that ended the subscription
}

func listenToKeys(t *testing.T, writer *redisconn.Conn) *keyListener {
	l, c := &keyListener{writer: writer, events: keyEvents{}}, redisconn.Dial(t, writer.Socket.RemoteAddr().String())
	c.Must(t, "PSUBSCRIBE", "__key*")
	var reader sync.WaitGroup
	reader.Go(func() {
		for l.note(c.ReadReply()) {
		}
	})
	t.Cleanup(func() {
		c.Socket.Close()
		reader.Wait()
	})
	return l
}

func (l *keyListener) note(message redis.Reply, err error) (more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil || len(message.Items) != 4 {
		l.err = errors.Join(fmt.Errorf("the subscription ended with %q", message.Text), err)
		return false
	}
	kind, key, _ := strings.Cut(message.Items[2].Content(), ":")
	event := message.Items[3].Content()
	if kind == keyeventKind {
		key, event = event, key
	}
	l.events[keyChannel{key, kind}] = append(l.events[keyChannel{key, kind}], event)
	return true
}

// take returns the events since its last call. It writes marks into all groups, and waits for their events: the earlier ones of each
// group have arrived by then. The marks are repeated, because a new subscription can miss the first ones.
func (l *keyListener) take(t *testing.T) (events keyEvents) {
	l.marks++
	var keys []string
	var writes []redisconn.Step
	for tag := range 32 {
		key := fmt.Sprintf("mark:%d{%d}", l.marks, tag)
		keys, writes = append(keys, key), append(writes, redisconn.CommandStep(0, "SET", key, "1"))
	}
	suite.Eventually(t, "the events of the marks arrive", func() error {
		if _, err := l.writer.Exchange(append(writes, redisconn.CommandStep(0, append([]string{"DEL"}, keys...)...))); err != nil {
			t.Fatal(err)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.err != nil {
			t.Fatal(l.err)
		}
		for _, key := range keys {
			if l.events[keyChannel{key, keyspaceKind}] == nil {
				return fmt.Errorf("%s has no event", key)
			}
		}
		events, l.events = l.events, keyEvents{}
		return nil
	})
	maps.DeleteFunc(events, func(c keyChannel, _ []string) bool { return strings.HasPrefix(c.key, "mark:") })
	return events
}

// listenedPair is a pair with a subscriber at each server.
type listenedPair struct {
	pair         *redisPair
	ours, theirs *keyListener
}

func listenToPair(t *testing.T, p *redisPair) *listenedPair {
	p.must(t, redisconn.CommandStep(0, "CONFIG", "SET", "notify-keyspace-events", "KEAn"))
	return &listenedPair{p, listenToKeys(t, p.ours[0]), listenToKeys(t, p.theirs[0])}
}

func (l *listenedPair) check(t *testing.T, steps []redisconn.Step) error {
	// FLUSHALL alone could send its "del" events during the program.
	l.pair.must(t, redisconn.CommandStep(0, "EVAL", "for _, key in ipairs(redis.call('KEYS', '*')) do redis.call('DEL', key) end", "0"))
	l.pair.clear(t)
	l.ours.take(t)
	l.theirs.take(t)
	if err := l.pair.compare(t, steps); err != nil {
		return err
	}
	got, want := l.ours.take(t), l.theirs.take(t)
	channels := slices.AppendSeq(slices.Collect(maps.Keys(got)), maps.Keys(want))
	slices.SortFunc(channels, func(a, b keyChannel) int { return strings.Compare(a.key, b.key) })
	for _, c := range channels {
		got, want, same := got[c], want[c], 0
		for same < min(len(got), len(want)) && got[same] == want[same] {
			same++
		}
		if got, want = got[same:], want[same:]; len(got)+len(want) > 0 {
			return fmt.Errorf("%s of %q, after %d equal events: got %q, Redis has %q", c.kind, c.key, same, got[:min(5, len(got))], want[:min(5, len(want))])
		}
	}
	return nil
}
