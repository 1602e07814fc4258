package resp

import (
	"bytes"
	"context"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// TestACollectionThatChangesWhileItIsReadIsReadAgain: another client removes its first pages before they are read.
func TestACollectionThatChangesWhileItIsReadIsReadAgain(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c := connect(t, node)
	change := func(name string, args ...[]byte) {
		if res := node.Do(op.Request{Op: op.Element{Key: []byte("k"), Name: []byte(name), Args: args}}); res.Err != nil {
			t.Error(res.Err)
		}
	}
	many := make([][]byte, 1000) // more than fit in one page
	for i := range many {
		many[i] = strconv.AppendInt(nil, int64(i), 10)
	}
	change("rpush", many...)
	changed := false
	node.setHold(func(req op.Request) bool {
		if get, ok := req.Op.(op.Get); ok && op.KindOf(get.Key) == op.PageKind && !changed {
			changed = true
			change("lpop", []byte("990"))
		}
		return false
	})
	c.want("LMPOP 1 k LEFT COUNT 2", "[k [990 991]]")
	c.want("LLEN k", ":8")
	if !changed {
		t.Error("no page was read")
	}
}

// TestAScriptSeesOneVersionOfACollection: another client changes it between the script's first and second read.
func TestAScriptSeesOneVersionOfACollection(t *testing.T) {
	t.Parallel()
	for script, want := range map[string]string{
		`redis.call("hset", "h", "n", redis.call("hget", "h", "n") + 1) return redis.call("hget", "h", "n")`: "11",
		`return {redis.call("hget", "h", "n"), redis.call("hget", "h", "n")}`:                                "[10 10]",
	} {
		node := newTestNode(t)
		c := connect(t, node)
		c.want("HSET h n 0", ":1")
		reads := 0
		node.setHold(func(req op.Request) bool {
			if _, ok := req.Op.(op.Read); ok {
				if reads++; reads == 2 {
					node.Do(op.Request{Op: op.Element{Key: []byte("h"), Name: []byte("hset"), Args: [][]byte{[]byte("n"), []byte("10")}}})
				}
			}
			return false
		})
		name := "EVAL_RO"
		if strings.Contains(script, "hset") {
			name = "EVAL"
		}
		if got := c.eval(name, script, "0"); got != want {
			t.Errorf("%s: %s, want %s", script, got, want)
		}
	}
}

// TestAKeyThatIsSetAndDeletedIsGone, also if another client creates it just before the commit.
func TestAKeyThatIsSetAndDeletedIsGone(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c := connect(t, node)
	node.setHold(func(req op.Request) bool {
		if _, ok := req.Op.(op.Txn); ok {
			node.Do(op.Request{Op: op.Set{Key: []byte("{a}k"), Value: []byte("older")}})
		}
		return false
	})
	c.wantEval(":1", `redis.call("mset", "{a}k", 1, "{a}other", 1) return redis.call("del", "{a}k")`, "0")
	c.want("GET {a}k", "nil")
}

// TestAFailedReadOfElementsEndsTheAttempt: its error tells the client that nothing happened.
func TestAFailedReadOfElementsEndsTheAttempt(t *testing.T) {
	t.Parallel()
	s, _ := startServer(t, ServerConfig{Node: newTestNode(t)})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	a := s.newHelper(access.System).newAttempt(ctx, false, new(budget.Part))
	if res := a.run(op.Elements{Key: []byte("h"), Name: []byte("hlen")}); a.err == nil {
		t.Errorf("the attempt could commit after the error %v", res.Err)
	}
}

func TestATransactionWithoutReadsRunsOnce(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("MULTI", "+OK")
	c.want("HOTKEYS START METRICS 1 NET", "+QUEUED")
	c.want("EXEC", "[+OK]")
}

// TestAReadBeforeAReadOnlyScriptIsNotStale: no commit checks it, so it must be repeated at the leader.
func TestAReadBeforeAReadOnlyScriptIsNotStale(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c := connect(t, node)
	var latest atomic.Bool
	node.setHold(func(req op.Request) bool {
		if _, ok := req.Op.(op.Elements); ok {
			latest.Store(req.Level == op.Linearizable)
		}
		return false
	})
	c.want("MULTI", "+OK")
	c.want("HLEN h", "+QUEUED")
	c.want("EVAL_RO return(1) 0", "+QUEUED")
	if c.want("EXEC", "[:0 :1]"); !latest.Load() {
		t.Error("the hash was read only at this node's replica")
	}
}

// TestRepeatedArgumentsTakeBoundedMemory: a short command can name the same large value many times.
func TestRepeatedArgumentsTakeBoundedMemory(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t), CommandTimeout: time.Hour})
	c := dial(t, addr)
	large := strings.Repeat("v", maxHeld/1000)
	c.want("SET k "+large, "+OK")
	c.want("SADD s "+large, ":1")
	c.want("RPUSH l"+strings.Repeat(" k", 1100), ":1100")
	for _, command := range []string{
		"SORT l BY * ALPHA LIMIT 0 1", "SORT l BY no" + strings.Repeat(" GET #", 1000), "SINTERCARD 1100" + strings.Repeat(" s", 1100),
	} {
		if got := c.do(command); !strings.HasPrefix(got, "-ERR") {
			t.Errorf("%.30s: %.30s, want an error", command, got)
		}
	}
}

// TestLongComputationsEndWithTheirTime, also if all their keys have been read.
func TestLongComputationsEndWithTheirTime(t *testing.T) {
	t.Parallel()
	s, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	dial(t, addr).want("PFADD k x", ":1")
	for _, command := range []string{"BITOP OR k k k", "PFMERGE k k", "SORT l BY no GET *"} {
		ctx, cancel := context.WithCancel(t.Context())
		a := s.newHelper(access.System).newAttempt(ctx, true, new(budget.Part))
		a.Lookup([]byte("k"))
		a.run(op.Element{Key: []byte("l"), Name: []byte("rpush"), Args: [][]byte{[]byte("k")}})
		cancel()
		args := bytes.Fields([]byte(command))
		if err := a.conn.stepIn(a, query{command: s.find(args[0]), args: args[1:]}, new(wire.Reply)); err != wire.ErrLate {
			t.Errorf("%s: %v, want %v", command, err, wire.ErrLate)
		}
	}
}

// TestAScriptDoesNotCommitOnAnOldRefusal: the key has the wrong type when it is read, but not at the commit.
func TestAScriptDoesNotCommitOnAnOldRefusal(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c := connect(t, node)
	c.want("SET {a}k text", "+OK")
	node.setHold(func(req op.Request) bool {
		if _, ok := req.Op.(op.Txn); ok {
			node.Do(op.Request{Op: op.Delete{Key: []byte("{a}k")}})
		}
		return false
	})
	c.wantEval("+OK", `return redis.call("set", "{a}answer", type(redis.pcall("hlen", "{a}k")))`, "0")
	c.want("GET {a}answer", "number")
}

// TestAScriptThatOnlyReadsIsNotStarved by a client that changes its small collection before each request.
func TestAScriptThatOnlyReadsIsNotStarved(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c := connect(t, node)
	node.setHold(func(op.Request) bool {
		node.Do(op.Request{Op: op.Element{Key: []byte("l"), Name: []byte("lpop")}})
		node.Do(op.Request{Op: op.Element{Key: []byte("l"), Name: []byte("rpush"), Args: [][]byte{[]byte("x")}}})
		return false
	})
	c.wantEval("[:1 x]", `return {redis.call("llen", "l"), redis.call("lindex", "l", 0)}`, "1", "l")
}
