package resp

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// TestSubscribersHearOfKeys, of those kinds of changes that the setting names.
func TestSubscribersHearOfKeys(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	_, addr := startServer(t, ServerConfig{Node: node})
	c, listener := dial(t, addr), dial(t, addr)
	listener.want("SUBSCRIBE __keyevent@0__:expired", "[subscribe __keyevent@0__:expired :1]") // before there are any messages
	c.want("CONFIG SET notify-keyspace-events Kx$hE", "+OK")
	c.want("CONFIG GET notify-keyspace-events", "[notify-keyspace-events $hxKE]")
	all := dial(t, addr)
	all.want("PSUBSCRIBE __key*", "[psubscribe __key* :1]")
	c.want("SET k v", "+OK")
	c.want("DEL k", ":1") // the setting has no g
	c.want("SELECT 1", "+OK")
	c.want("HSET h f v", ":1")
	for _, want := range []string{
		"[pmessage __key* __keyspace@0__:k set]", "[pmessage __key* __keyevent@0__:set k]",
		"[pmessage __key* __keyspace@1__:h hset]", "[pmessage __key* __keyevent@1__:hset h]",
	} {
		if got := all.read(); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	c.want("SELECT 0", "+OK")
	for got := ""; got == ""; { // until the node has noticed the setting
		c.want("SET k v PX 1", "+OK")
		node.Advance(time.Second)
		if got = listener.read(); got != "[message __keyevent@0__:expired k]" {
			t.Error(got)
		}
	}
}

// TestEachCommandHasItsEvents, also if the log has only their net result. A write of another protocol has one event.
func TestEachCommandHasItsEvents(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	_, addr := startServer(t, ServerConfig{Node: node})
	c, listener := dial(t, addr), dial(t, addr)
	a, b := keysApart(node)
	c.want("CONFIG SET notify-keyspace-events KA", "+OK")
	listener.do("SUBSCRIBE __keyspace@0__:" + a)
	c.transaction("SET a 1 EX 100", "INCR a", "DEL a", "RPUSH a x", "LMOVE a "+b+" LEFT LEFT")
	node.Do(op.Request{Op: op.Set{Key: []byte(a)}})
	c.do("RENAME " + b + " a")
	c.wantEval("nil", `for i = 1, 1500 do redis.call("lpush", "a", i) end`, "0")
	c.do("BRPOP a 1")
	for i, event := range strings.Fields("set expire incrby del rpush lpop del set rename_to" + strings.Repeat(" lpush", 1500) + " rpop") {
		if got, want := listener.read(), "[message __keyspace@0__:a "+event+"]"; got != want {
			t.Fatalf("event %d: %s, want %s", i, got, want)
		}
	}
}

// TestNewKeysAndMissesHaveEvents has those of Redis 7.2.
func TestNewKeysAndMissesHaveEvents(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	c, listener := dial(t, addr), dial(t, addr)
	c.want("CONFIG SET notify-keyspace-events Enm", "+OK")
	listener.do("PSUBSCRIBE __keyevent*")
	for _, step := range [][2]string{
		{"SET a 1", "new a"}, {"SET a 2", ""}, {"GET a", ""}, {"GET b", "keymiss b"}, {"SADD s 1", "new s"}, {"SADD s 2", ""},
		{"SUNIONSTORE a s", ""}, {"SUNIONSTORE u s", "new u"}, {"RENAME u a", "new a"}, {"MGET a c", "keymiss c"}, {"EXISTS a d", "keymiss d"},
		{"HGET s2 f", "keymiss s2"}, {"SISMEMBER s 3", ""}, {"LPOP e", ""}, {"GETDEL f", "keymiss f"}, {"SUNIONSTORE a s g", "keymiss g"},
		{"EVAL return(redis.call('ttl','h')) 1 unused", "keymiss h"}, {"INCR last", "new last"},
	} {
		c.do(step[0])
		if step[1] == "" { // the next step would get its event
			continue
		}
		if got, want := listener.read(), "[pmessage __keyevent* __keyevent@0__:"+step[1]+"]"; got != want {
			t.Fatalf("%s: %s, want %s", step[0], got, want)
		}
	}
}

func TestSimpleWritesHaveEventsWithoutTheExecutor(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	_, addr := startServer(t, ServerConfig{Node: node})
	c := dial(t, addr)
	listener := dial(t, addr)
	c.want("CONFIG SET notify-keyspace-events KAn", "+OK")
	listener.do("SUBSCRIBE __keyspace@0__:k")
	node.setHold(func(req op.Request) bool {
		if req.Op.Code() == op.CodeTxn {
			t.Errorf("the executor has sent %+v", req.Op)
		}
		return false
	})
	for _, step := range [][2]string{
		{"SET k 1", "new set"}, {"SET k 1 EX 100", "set expire"}, {"DECR k", "incrby"}, {"EXPIRE k 50", "expire"}, {"LPUSH k x", ""}, {"DEL k", "del"},
		{"SET k 1 XX,DEL k,SET k 1 NX,GET k,SET k 2 NX,APPEND k 3,EXPIRE k 0", "new set append del"},
		{"RPUSH k a,LPUSHX k b,LPOP k,RPOP k,RPOP k", "new rpush lpush lpop rpop del"},
		{"SADD k a,SADD k a,SREM k b,SREM k a", "new sadd srem del"},
		{"ZADD k 1 a,ZADD k 1 a,ZINCRBY k 1 a,ZREM k a", "new zadd zincr zrem del"},
		{"HMSET k f 1" + strings.Repeat(",HINCRBY k f 1", 2*op.MaxKeys), "new hset" + strings.Repeat(" hincrby", 2*op.MaxKeys)},
		{"DEL k", "del"},
	} {
		c.pipeline(strings.Split(step[0], ",")...)
		for event := range strings.FieldsSeq(step[1]) {
			listener.gets("[message __keyspace@0__:k " + event + "]")
		}
	}

	node.setHold(nil)
	c.do("HSET k f 1 g 2")
	c.do("HEXPIRE k 1000 FIELDS 1 f")
	node.Advance(1001 * time.Second)
	c.do("HSET k g 3") // it may be the first to find the field expired
	for event := range strings.FieldsSeq("new hset hexpire hexpired hset") {
		listener.gets("[message __keyspace@0__:k " + event + "]")
	}
}

func TestEventsOfExpiriesAddNothingToATransaction(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	_, addr := startServer(t, ServerConfig{Node: node})
	c := dial(t, addr)
	var operations atomic.Int64
	node.setHold(func(req op.Request) bool {
		txn, ok := req.Op.(txnop.Txn)
		if ok {
			operations.Add(int64(len(txn.Then)))
		}
		return false
	})
	for classes, want := range map[string]int64{"KExe": 1, "KE$": 2} {
		c.want("CONFIG SET notify-keyspace-events "+classes, "+OK")
		operations.Store(0)
		c.wantEval("nil", `redis.call("incr", "a")`, "0")
		if operations.Load() != want {
			t.Errorf("%s: got %d operations, want %d", classes, operations.Load(), want)
		}
	}
}

func TestUnheardEventsAddNothingToTheLog(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	_, addr := startServer(t, ServerConfig{Node: node})
	c := dial(t, addr)
	var mu sync.Mutex
	var sent []string
	node.setHold(func(req op.Request) bool {
		mu.Lock()
		defer mu.Unlock()
		switch o := req.Op.(type) {
		case txnop.Txn:
			sent = append(sent, fmt.Sprintf("txn of %d and %d", len(o.Compares), len(o.Then)))
		case txnop.Series:
			sent = append(sent, fmt.Sprintf("series of %d", len(o.Ops)))
		}
		return false
	})
	work := func() []string {
		for _, line := range []string{"SET k v EX 100", "XADD x * f v", "RPUSH l a b", "LTRIM l 0 0", "LPOP l", "HSET h f v", "HDEL h f", "ZADD z GT 1 a"} {
			c.do(line)
		}
		c.transaction("SET k v", "INCR k")
		c.wantEval("nil", `redis.call("incr", "a")`, "0")
		mu.Lock()
		defer mu.Unlock()
		taken := sent
		sent = nil
		return taken
	}
	work()
	want := work()
	c.want("CONFIG SET notify-keyspace-events KEAnm", "+OK")
	var got []string
	for range 500 { // until the node has the lease
		got = work()
		if slices.Equal(got, want) {
			return
		}
	}
	t.Errorf("with events: %q\nwithout: %q", got, want)
}
