package resp

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/op"
)

// TestExpiredFieldsSendAnEvent, on which the expiry listeners of Redisson's RMapCacheNative depend.
func TestExpiredFieldsSendAnEvent(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	_, addr := startServer(t, ServerConfig{Node: node})
	c := dial(t, addr)
	c.want("HSET old ann 1 bob 1 eve 1 joe 1", ":4")
	c.want("HEXPIRE old 1000 FIELDS 1 ann", "[:1]") // before the events are on
	c.want("CONFIG SET notify-keyspace-events KA", "+OK")
	listener := dial(t, addr)
	listener.want("PSUBSCRIBE __keyspace*", "[psubscribe __keyspace* :1]")
	hears := func(events ...string) {
		t.Helper()
		for _, event := range events {
			listener.gets("[pmessage __keyspace* __keyspace@0__:" + event + "]")
		}
	}
	const step = 1001 * time.Second
	node.Advance(step)
	hears("old hexpired")

	c.want("HEXPIRE old 1000 FIELDS 1 bob", "[:1]")
	c.want("HEXPIRE old 2000 FIELDS 1 eve", "[:1]")
	hears("old hexpire", "old hexpire")
	c.want("RENAME old new", "+OK")
	listener.readReplies(2) // the two keys' events have no common order
	node.Advance(step)
	hears("new hexpired")
	c.want("HKEYS new", "[eve joe]")

	node.Advance(step)
	c.want("HDEL new eve", ":0") // it may be the first to find the field expired
	c.want("HEXPIRE new 1000 FIELDS 1 joe", "[:1]")
	hears("new hexpired", "new hexpire")
	node.Advance(step)
	hears("new hexpired", "new del", "new expired")

	c.want("HSETEX new EX 5000 FIELDS 1 ann 1", ":1")
	c.want("EXPIRE new 1000", ":1")
	node.Advance(step)
	hears("new hset", "new hexpire", "new expire", "new expired")
}

// TestEachOfManyHashesSendsOneEvent, although their keys do not fit into the schedule.
func TestEachOfManyHashesSendsOneEvent(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	const hashes = 1000
	node := newTestNode(t)
	_, addr := startServer(t, ServerConfig{Node: node})
	c := dial(t, addr)
	for i := range hashes {
		key := fmt.Sprint("{tag}", strings.Repeat("k", 2000), i)
		c.doAll(words("HSET", key, "", 1, "goes", 1), words("HEXPIRE", key, 1000, "FIELDS", 1, "goes"))
	}
	c.want("CONFIG SET notify-keyspace-events Eh", "+OK")
	listener := dial(t, addr)
	listener.do("SUBSCRIBE __keyevent@0__:hexpired")
	node.Advance(1001 * time.Second)
	heard := map[string]bool{}
	for _, event := range listener.readReplies(hashes) {
		key := strings.TrimSuffix(strings.Fields(event)[2], "]")
		heard[key] = true
		c.want("HGETALL "+key, "[ 1]")
	}
	if len(heard) != hashes {
		t.Errorf("%d hashes have sent an event, want %d", len(heard), hashes)
	}
}

// isViewOfExpirer tells the reads in the background from those of commands.
func isViewOfExpirer(key []byte) bool { return op.KindOf(key) == op.NamesKind }

// TestExpiredFieldsFreeTheirMemory without keyspace events, however the hash has come to its key.
func TestExpiredFieldsFreeTheirMemory(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	_, addr := startServer(t, ServerConfig{Node: node})
	c := dial(t, addr)
	c.want("HSET written stays 1 goes "+strings.Repeat("x", 100_000), ":2")
	c.want("HEXPIRE written 1000 FIELDS 1 goes", "[:1]")
	c.want("COPY written copied", ":1")
	c.want("EXPIRE copied 5000", ":1")
	c.wantEval("+OK", "return redis.call('restore', 'restored', 0, redis.call('dump', 'written'))", "0")
	node.Advance(1001 * time.Second)
	for _, key := range []string{"written", "copied", "restored"} {
		for end := time.Now().Add(time.Minute); ; {
			usage := c.do("MEMORY USAGE " + key)
			if len(usage) <= len(":999") {
				break
			}
			if time.Now().After(end) {
				t.Fatalf("MEMORY USAGE %s: got %s, want less than 1000", key, usage)
			}
		}
		c.want("HGETALL "+key, "[stays 1]")
	}
}
