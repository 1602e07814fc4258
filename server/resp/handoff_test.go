package resp

import (
	"bufio"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
)

// bubbleServer starts a server in fake time, and returns a function that connects to it.
func bubbleServer(t *testing.T, cfg ServerConfig) func() *testClient {
	l := newPipes()
	cfg.Listener = l
	startServer(t, cfg)
	return func() *testClient {
		conn := l.dial()
		t.Cleanup(func() { conn.Close() })
		return &testClient{t, conn, bufio.NewReader(conn)}
	}
}

// block sends a command, and returns when the client sleeps.
func (c *testClient) block(line string) *testClient {
	c.send(line)
	time.Sleep(100 * time.Millisecond)
	return c
}

func TestAPushAndItsPopsAreOneCommit(t *testing.T) {
	t.Parallel()
	type step struct{ line, want string }
	for name, tc := range map[string]struct{ blocked, pipeline []step }{
		"in the order of arrival": {
			[]step{{"BLPOP other {q} 0", "[{q} a]"}, {"BLPOP {q} 0", "[{q} b]"}},
			[]step{{"RPUSH {q} a", ":1"}, {"LLEN {q}", ":0"}, {"RPUSH {q} b c", ":2"}, {"LRANGE {q} 0 -1", "[c]"}},
		},
		"through a move": {
			[]step{{"BLPOP {q}2 0", "[{q}2 a]"}, {"BLMOVE {q} {q}2 LEFT LEFT 0", "a"}},
			[]step{{"RPUSH {q} a", ":1"}, {"EXISTS {q} {q}2", ":0"}},
		},
		"after the whole transaction": {
			[]step{{"BZPOPMIN {q} 0", "[{q} b 1]"}},
			[]step{{"MULTI", "+OK"}, {"ZADD {q} 2 a", "+QUEUED"}, {"ZADD {q} 1 b", "+QUEUED"}, {"EXEC", "[:1 :1]"}},
		},
		"from a script": {
			[]step{{"BRPOP {q}hidden 0", "[{q}hidden a]"}},
			[]step{{"EVAL return(redis.call('lpush','{q}hidden','a')) 1 {q}", ":1"}},
		},
		"a consumer": {
			[]step{{"XREADGROUP GROUP g c BLOCK 0 STREAMS {q}s >", "[[{q}s [[1-1 [f v]]]]]"}},
			[]step{{"XADD {q}s 1-1 f v", "1-1"}, {"XACK {q}s g 1-1", ":1"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				node := newTestNode(t)
				dial := bubbleServer(t, ServerConfig{Node: node})
				pusher := dial()
				pusher.want("XGROUP CREATE {q}s g $ MKSTREAM", "+OK")
				var blocked []*testClient
				for _, s := range tc.blocked {
					blocked = append(blocked, dial().block(s.line))
				}
				var writes atomic.Int64
				node.setHold(func(req op.Request) bool {
					if !op.Has(req.Op, op.ReadOnly) {
						writes.Add(1)
					}
					return false
				})
				var lines []string
				for _, s := range tc.pipeline {
					lines = append(lines, s.line)
				}
				pusher.send(lines...)
				for _, s := range tc.pipeline {
					pusher.gets(s.want)
				}
				for i, s := range tc.blocked {
					blocked[i].gets(s.want)
				}
				if n := writes.Load(); n != 1 {
					t.Errorf("%d writes, want 1", n)
				}
			})
		})
	}
}

// TestABlockedClientGetsTheOutcomeOfItsPush, even if its timeout passes during the commit.
func TestABlockedClientGetsTheOutcomeOfItsPush(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		node := newTestNode(t)
		dial := bubbleServer(t, ServerConfig{Node: node})
		worker := dial().block("BLPOP q 1")
		holdWrites(node)
		pusher := dial().block("RPUSH q a")
		time.Sleep(2 * time.Second)
		node.setHold(nil)
		node.release(0)
		pusher.gets(":1")
		worker.gets("[q a]")
	})
}

// TestAnElementReturnsIfItsHandOffIsUnknown: the worker learns nothing of that.
func TestAnElementReturnsIfItsHandOffIsUnknown(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		node := newTestNode(t)
		node.bend = func(req op.Request, _ op.Result) *op.Error {
			if req.Op.Code() == op.CodeTxn {
				return op.UnknownOutcome("the answer is lost")
			}
			return nil
		}
		dial := bubbleServer(t, ServerConfig{Node: node})
		worker := dial().block("BLPOP q 0")
		dial().wantPrefix("RPUSH q a", "-UNKNOWN")
		worker.gets("[q a]")
	})
}

// TestAPopBeforeSlowCommandsIsDeliveredOnce: the rest of the pipeline takes longer than a node has to confirm a delivery.
func TestAPopBeforeSlowCommandsIsDeliveredOnce(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		const slowWrites = 8
		node := newTestNode(t)
		worker := bubbleServer(t, ServerConfig{Node: node})()
		worker.want("RPUSH q a", ":1")
		node.setHold(func(req op.Request) bool { return req.Op.Code() == op.CodeSet })
		go func() {
			for range slowWrites {
				time.Sleep(2 * time.Second)
				node.release(0)
			}
		}()
		lines := []string{"BLPOP q 0"}
		for range slowWrites {
			lines = append(lines, "KEYS none", "SET slow 1") // KEYS keeps the writes from sharing a commit
		}
		worker.send(lines...)
		worker.gets("[q a]")
		for range slowWrites {
			worker.gets("[]")
			worker.gets("+OK")
		}
		worker.want("LLEN q", ":0")
	})
}

func TestABlockedClientThatHasLostItsRightGetsNothing(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		users := access.NewDirectory()
		allow := func(prefix string) {
			accounts := []access.Account{{Name: "default", NoPass: true}, {Name: "worker", NoPass: true}}
			accounts[0].Grants = []access.Grant{{Read: true, Write: true}}
			accounts[1].Grants = []access.Grant{{Prefix: prefix, Read: true, Write: true}}
			users.Set(accounts)
		}
		allow("q")
		dial := bubbleServer(t, ServerConfig{Node: newTestNode(t), Users: users})
		worker := dial()
		worker.want("AUTH worker any", "+OK")
		worker.block("BLPOP q 0")
		allow("other")
		pusher := dial()
		pusher.want("RPUSH q a", ":1")
		if got := worker.read(); !strings.HasPrefix(got, "-NOPERM") {
			t.Errorf("the worker got %s, want NOPERM", got)
		}
		pusher.want("LLEN q", ":1")
	})
}
