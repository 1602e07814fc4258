package resp

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/transport/readbatch"
)

// tracker is a client with RESP3 that keeps what it reads.
func tracker(t *testing.T, addr, options string) *testClient {
	t.Helper()
	c := dial(t, addr)
	c.do("HELLO 3")
	c.want("CLIENT TRACKING ON"+options, "+OK")
	return c
}

func (c *testClient) gets(want string) {
	c.t.Helper()
	if got := c.read(); got != want {
		c.t.Errorf("%s, want %s", got, want)
	}
}

// TestAChangeOfWhatWasReadIsTold, whatever has read and changed it.
func TestAChangeOfWhatWasReadIsTold(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	c, other := tracker(t, addr, ""), dial(t, addr)
	for _, line := range []string{"MSET a 1 b 1 {x}c 1", "HSET h f 1", "RPUSH l 1 2", "ZADD z 1 m"} {
		other.do(line)
	}
	for i, tt := range []struct{ read, change, key string }{
		{"GET a", "SET a 2", "a"},
		{"GET none", "SET none 1", "none"},
		{"MGET a b", "INCR b", "b"},
		{"HGETALL h", "HSET h g 1", "h"},
		{"HGET h f", "HDEL h f", "h"},
		{"LRANGE l 0 -1", "LPOP l", "l"},
		{"ZSCORE z m", "ZADD z 2 m", "z"},
		{"TTL a", "EXPIRE a 1000", "a"},
		{"EXISTS b", "DEL b", "b"},
		{"GET a", "EVAL redis.call('set',KEYS[1],3) 1 a", "a"},
		{"GET a", "RENAME a b", "a"},
		{"STRLEN b", "FLUSHALL", "b"},
	} {
		c.do(tt.read)
		other.do(tt.change)
		if got, want := c.read(), "[invalidate ["+tt.key+"]]"; got != want {
			t.Errorf("%d: after %s and %s: %s, want %s", i, tt.read, tt.change, got, want)
		}
	}
	c.send("MULTI", "GET a", "HLEN h", "EXEC")
	for range 4 {
		c.read()
	}
	other.do("SET a 1")
	c.gets("[invalidate [a]]")
	c.do("EVAL return{redis.call('get',KEYS[1]),redis.call('get','b')} 1 a")
	other.do("SET b 1")
	c.gets("[invalidate [b]]")
	other.do("SET a 1")
	c.gets("[invalidate [a]]")
	other.do("SET a 1") // nobody keeps it
	c.want("PING", "+PONG")
}

// TestWhatGoesByItselfIsTold: a value that ends, and one that makes room for others.
func TestWhatGoesByItselfIsTold(t *testing.T) {
	t.Parallel()
	n := newTestNode(t)
	_, addr := startServer(t, ServerConfig{Node: n})
	c, other := tracker(t, addr, ""), dial(t, addr)
	if res := n.Do(op.Request{Op: clusterop.SetConfig{Name: "max-bytes", Value: "1MiB"}}); res.Err != nil {
		t.Fatal(res.Err)
	}
	other.want("SET ends 1 PX 60000", "+OK")
	c.want("GET ends", "1")
	n.Advance(time.Minute)
	c.gets("[invalidate [ends]]")
	other.want("SET {k}oldest 1", "+OK")
	c.want("GET {k}oldest", "1")
	for i := range 40 {
		other.want(fmt.Sprintf("SET {k}%d %s", i, strings.Repeat("v", 60_000)), "+OK")
	}
	c.gets("[invalidate [{k}oldest]]")
	c.want("PING", "+PONG")
}

// cachingClient keeps the names of the keys that it may cache.
type cachingClient struct {
	*testClient
	cached map[string]bool
}

// next applies the next message if it is an invalidation, and otherwise returns it.
func (c cachingClient) next() (reply string) {
	message := c.read()
	keys, invalidates := strings.CutPrefix(message, "[invalidate ")
	switch {
	case !invalidates:
		return message
	case !strings.HasPrefix(keys, "["):
		clear(c.cached)
	default:
		for _, key := range strings.Fields(strings.Trim(keys, "[]")) {
			delete(c.cached, key)
		}
	}
	return ""
}

func (c cachingClient) load(keys []string) {
	c.t.Helper()
	c.send("EXISTS " + strings.Join(keys, " "))
	reply := c.next()
	for reply == "" {
		reply = c.next()
	}
	if reply != ":0" {
		c.t.Fatalf("EXISTS: %s", reply)
	}
	for _, key := range keys {
		c.cached[key] = true
	}
}

// TestTrackedKeysBeyondTheMemoryAreInvalidated has clients that together read twice as many keys as the node can remember.
func TestTrackedKeysBeyondTheMemoryAreInvalidated(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t), Memory: budget.New(2 << 20)})
	keys := make([]string, 3000)
	for i := range keys {
		keys[i] = fmt.Sprint("{k}", i)
	}
	var clients []cachingClient
	for range 8 {
		clients = append(clients, cachingClient{tracker(t, addr, ""), map[string]bool{}})
	}
	for some := range slices.Chunk(keys, 100) {
		for _, c := range clients {
			c.load(some)
		}
	}
	writer := dial(t, addr)
	for some := range slices.Chunk(keys, 100) {
		writer.want("MSET "+strings.Join(some, " 1 ")+" 1", "+OK")
	}
	for i, c := range clients {
		for len(c.cached) > 0 {
			reply := c.next()
			if reply != "" {
				t.Fatalf("client %d still caches %d keys, and gets %s", i, len(c.cached), reply)
			}
		}
	}
}

// tardyNode answers each GET as the state was when it came, but keeps the answer until the test lets it go.
type tardyNode struct {
	*testNode
	answers chan func()
}

func (n tardyNode) Answer(req op.Request, reply op.Replier) {
	if _, reads := req.Op.(op.Get); !reads {
		n.testNode.Answer(req, reply)
		return
	}
	res := n.Do(req)
	n.answers <- func() { reply.Reply(res) }
}

// ReadBatches returns nil, since a batch would pass Answer.
func (tardyNode) ReadBatches() *readbatch.Client { return nil }

// TestAChangeThatOvertakesTheAnswerIsToldBehindIt: otherwise the client would keep the old value for ever.
func TestAChangeThatOvertakesTheAnswerIsToldBehindIt(t *testing.T) {
	t.Parallel()
	node := tardyNode{newTestNode(t), make(chan func(), 9)}
	_, addr := startServer(t, ServerConfig{Node: node})
	for _, options := range []string{"", " BCAST"} {
		c, other := tracker(t, addr, options), tracker(t, addr, " BCAST PREFIX k")
		other.send("SET k old")
		other.gets("+OK")
		other.gets("[invalidate [k]]")
		if options != "" {
			c.gets("[invalidate [k]]")
		}
		c.send("GET k")
		answer := <-node.answers
		other.send("SET k new")
		other.gets("+OK")
		other.gets("[invalidate [k]]") // the node has heard of the change
		if options != "" {
			c.gets("[invalidate [k]]")
		}
		answer()
		c.gets("old")
		c.gets("[invalidate [k]]")
		c.send("GET k")
		(<-node.answers)()
		c.gets("new")
		c.want("PING", "+PONG") // the new value may be kept
	}
}

// TestTrackingOptions are those of Redis.
func TestTrackingOptions(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	other := dial(t, addr)
	change := func(key string) { other.do("INCR " + key) }

	in := tracker(t, addr, " OPTIN")
	in.do("GET a")
	in.want("CLIENT CACHING YES", "+OK")
	in.do("MULTI")
	in.do("GET b")
	in.do("EXEC")
	in.do("GET c")
	out := tracker(t, addr, " OPTOUT")
	out.want("CLIENT CACHING NO", "+OK")
	out.do("GET a")
	out.do("GET b")
	for _, key := range []string{"a", "c", "b"} {
		change(key)
	}
	in.gets("[invalidate [b]]")
	out.gets("[invalidate [b]]")

	all := tracker(t, addr, " BCAST PREFIX user: PREFIX x")
	change("a")
	change("user:1")
	all.gets("[invalidate [user:1]]")
	change("us")
	change("xyz")
	all.gets("[invalidate [xyz]]")

	own := tracker(t, addr, " NOLOOP")
	for _, write := range []string{"SET a 1", "RPUSH l 1", "MSET a 1 b 1", "EVAL redis.call('set','a',1) 1 a", "DEL a"} {
		own.do("GET a")
		own.do("LLEN l")
		own.do(write)
	}
	own.do("MULTI")
	own.do("SET a 2")
	own.do("INCR b")
	own.do("EXEC")
	change("a")
	own.gets("[invalidate [a]]")
	for _, line := range []string{"MULTI", "CLIENT TRACKING OFF", "CLIENT TRACKING ON", "SET a 3"} {
		own.do(line)
	}
	own.want("EXEC", "[+OK +OK +OK]")
	own.want("PING", "+PONG")
}

func TestAConnectionRedirectsToItself(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	c, other := dial(t, addr), dial(t, addr)
	c.want("CLIENT TRACKING ON BCAST PREFIX page: REDIRECT "+c.do("CLIENT ID")[1:], "+OK")
	c.want("SUBSCRIBE __redis__:invalidate", "[subscribe __redis__:invalidate :1]")
	other.do("SET page:1 new")
	c.gets("[message __redis__:invalidate [page:1]]")
}

// TestClientsWithRESP2HearOnAnotherConnection.
func TestClientsWithRESP2HearOnAnotherConnection(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	c, messages, other := dial(t, addr), dial(t, addr), dial(t, addr)
	id := messages.do("CLIENT ID")[1:]
	messages.want("SUBSCRIBE __redis__:invalidate", "[subscribe __redis__:invalidate :1]")
	c.want("CLIENT TRACKING ON REDIRECT "+id, "+OK")
	c.want("CLIENT GETREDIR", ":"+id)
	c.do("SELECT 1")
	c.do("GET a")
	other.do("SELECT 1")
	other.do("SET a 1")
	messages.gets("[message __redis__:invalidate [a]]")
	c.do("HELLO 3")
	messages.conn.Close()
	for c.do("CLIENT TRACKINGINFO") != "[flags [on broken_redirect] redirect :"+id+" prefixes []]" {
	}
	c.do("GET a")
	other.do("SET a 1")
	c.gets("[tracking-redir-broken :" + id + "]")
}

// TestFieldsThatEndAreNotKept, since nobody hears of their end.
func TestFieldsThatEndAreNotKept(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	c, other := tracker(t, addr, ""), dial(t, addr)
	other.do("HSET h f 1 g 1")
	other.do("HPEXPIRE h 100000 FIELDS 1 g")
	c.want("HGET h f", "1")
	c.send("PING")
	c.gets("[invalidate [h]]")
	c.gets("+PONG")
	c.do("MULTI")
	c.do("HGET h f")
	c.want("EXEC", "[1]")
	c.gets("[invalidate [h]]")
	other.do("HPERSIST h FIELDS 1 g")
	c.want("HGET h f", "1")
	c.want("PING", "+PONG")
}

// TestAClientThatKeepsTooMuchMustDropAll, and the table forgets its keys.
func TestAClientThatKeepsTooMuchMustDropAll(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t), CommandTimeout: time.Hour})
	c, other := tracker(t, addr, ""), dial(t, addr)
	c.do("GET a")
	words := []string{"MGET"}
	for i := range 8200 { // 32 MiB
		words = append(words, fmt.Sprintf("%04000d", i))
	}
	c.do(strings.Join(words, " "))
	c.gets("[invalidate nil]")
	other.do("SET a 1")
	c.want("PING", "+PONG")
}

// TestOwnWriteIsInvalidatedWithItsReply: a library answers the next read from its cache at once.
func TestOwnWriteIsInvalidatedWithItsReply(t *testing.T) {
	t.Parallel()
	for _, options := range []string{"", " BCAST PREFIX key"} {
		_, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
		for i, tc := range []struct{ setup, write string }{
			{"SET key 1", "SET key 2"},
			{"SET key 1", "INCR key"},
			{"SET key 1", "DEL key a b c"},
			{"SET key 1", "MSET key 1 a 1 b 1 c 1"},
			{"SET key 1", "RENAME key a"},
			{"SET key 1", "EVAL redis.call('set','key',3) 0"},
			{"RPUSH key 1", "BLPOP key 0"},
			{"RPUSH key 1", "LPOP key"},
			{"SADD key 1", "SADD key 2"},
		} {
			own := strings.NewReplacer("key", fmt.Sprint(i, "key")).Replace
			c := tracker(t, addr, own(options))
			want := own("[invalidate [key]]")
			c.do(own(tc.setup))
			if options != "" {
				c.gets(want)
			}
			c.wantPrefix(own("TYPE key"), "+")
			first := c.do(own(tc.write))
			if first == want {
				c.read()
			} else if c.in.Buffered() == 0 || c.read() != want {
				t.Errorf("%s%s: %s comes without its invalidation", tc.write, options, first)
			}
		}
	}
}
