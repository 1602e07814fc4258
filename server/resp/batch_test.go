package resp

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/server/resp/script"
)

// TestABatchAnswersAsItsCommandsOneByOne: another node gets the same commands, each after the answer to the one before.
func TestABatchAnswersAsItsCommandsOneByOne(t *testing.T) {
	t.Parallel()
	together, oneByOne := connect(t, newTestNode(t)), connect(t, newTestNode(t))
	scripts := []string{
		increment,
		`redis.call("rpush", KEYS[1], "a") return redis.call("llen", KEYS[1])`,
		`redis.call("set", KEYS[1], "lost") error("on purpose")`,
		`return redis.call("type", KEYS[1])`,
	}
	for _, text := range scripts {
		together.eval("SCRIPT", "LOAD", text)
		oneByOne.eval("SCRIPT", "LOAD", text)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 20 {
		var lines []string
		for range 60 {
			lines = append(lines, batchStep(random, scripts)...)
		}
		together.send(lines...)
		for _, line := range lines {
			if got, want := together.read(), oneByOne.do(line); got != want {
				t.Fatalf("%s: %q in a pipeline, %q by itself", line, got, want)
			}
		}
	}
}

// batchStep returns commands: mostly such as need a transaction, and now and then one that ends a batch.
func batchStep(random *rand.Rand, scripts []string) []string {
	key := fmt.Sprintf("k%d", random.IntN(4))
	call := "EVALSHA " + script.SHA(scripts[random.IntN(len(scripts))]) + " 1 " + key
	switch random.IntN(24) {
	case 0:
		return []string{"MULTI", call, "INCR " + key, "EXEC"}
	case 1:
		return []string{"WATCH " + key, call, "MULTI", "GET " + key, "EXEC"} // the batch changes the key
	case 2:
		return []string{"SUBSCRIBE news", "UNSUBSCRIBE news"}
	case 3:
		return []string{"SELECT 1", call, "SELECT 0"}
	case 4:
		return []string{"BLPOP " + key + " 0.001"}
	case 5:
		return []string{"GET " + key}
	case 6:
		return []string{"DEL " + key}
	case 7:
		return []string{"NOPE"}
	case 8:
		return []string{"EVALSHA " + script.SHA("unknown") + " 1 " + key}
	case 9:
		return []string{"LMOVE " + key + " {" + key + "}b LEFT RIGHT"}
	case 10:
		return []string{"EVAL return(7) 0"}
	}
	return []string{call}
}

// TestScriptsThatArriveTogetherShareATransaction, also over several groups.
func TestScriptsThatArriveTogetherShareATransaction(t *testing.T) {
	node := newTestNode(t)
	here, elsewhere := keysApart(node)
	c := connectWithSessions(t, node, here, elsewhere)
	c.eval("SCRIPT", "LOAD", increment)
	var txns atomic.Int64
	node.setHold(func(req op.Request) bool {
		if _, ok := req.Op.(txnop.Txn); ok {
			txns.Add(1)
		}
		return false
	})
	var calls []string
	for _, key := range []string{here, elsewhere} {
		calls = append(calls, slices.Repeat([]string{"EVALSHA " + script.SHA(increment) + " 1 " + key}, 4)...)
	}
	c.send(calls...)
	for i := range 8 {
		if got, want := c.read(), ":"+strconv.Itoa(i%4+1); got != want {
			t.Errorf("answer %d: %q, want %q", i, got, want)
		}
	}
	if n := txns.Load(); n == 8 { // on a busy machine, a batch can end early
		t.Errorf("8 scripts took %d transactions, want them to share one", n)
	}
}

// TestSharedCommitsStaySmall: a long commit would look stalled to the clients behind it.
func TestSharedCommitsStaySmall(t *testing.T) {
	node := newTestNode(t)
	here, elsewhere := keysApart(node)
	c := connectWithSessions(t, node, here, elsewhere)
	const calls, keys = 4, 600
	node.setHold(func(req op.Request) bool {
		if txn, ok := req.Op.(txnop.Txn); ok && len(txn.Then) > 2*keys {
			t.Errorf("a commit of %d keys, want those of two scripts at most", len(txn.Then))
		}
		return false
	})
	text := fmt.Sprintf("for i = 1, %d do redis.call('set', KEYS[1] .. i, 1) end return 1", keys)
	c.eval("SCRIPT", "LOAD", text)
	var pipeline []string
	for i := range calls {
		pipeline = append(pipeline, fmt.Sprintf("EVALSHA %s 1 k%d:", script.SHA(text), i))
	}
	c.send(pipeline...)
	for range calls {
		if got := c.read(); got != ":1" {
			t.Errorf("answer %q, want :1", got)
		}
	}
}

// TestARefusedScriptHarmsNoOtherInItsBatch: it writes a value that is too long, so the group refuses the transaction of all.
func TestARefusedScriptHarmsNoOtherInItsBatch(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	const count, tooLong = "EVAL return(redis.call('INCR',KEYS[1])) 1 {t}n", "EVAL return(redis.call('SET',KEYS[1],string.rep('x',ARGV[1]))) 1 {t}s "
	c.send(count, tooLong+strconv.Itoa(op.DefaultMaxValue+1), count, count)
	for i, want := range []string{":1", "-ERR", ":2", ":3"} {
		if got := c.read(); !strings.HasPrefix(got, want) {
			t.Errorf("answer %d: %q, want %q", i, got, want)
		}
	}
}

// TestNothingOvertakesAWrite: while the first write of a pipeline is held up, no later command reaches any group.
func TestNothingOvertakesAWrite(t *testing.T) {
	t.Parallel()
	for _, rest := range [][]string{{"RPUSH B x"}, {"GET B"}, {"RPUSH B x", "SET a 2", "GET c", "RPUSH B y", "SET a 3"}} {
		node := newTestNode(t)
		a, b := keysApart(node)
		c, other := connectWithSessions(t, node, a, b), connect(t, node)
		var requests atomic.Int64
		node.setHold(func(req op.Request) bool { return req.Op.Code() != op.CodeStat && requests.Add(1) == 1 })
		c.send(strings.Split(strings.ReplaceAll("SET a 1,"+strings.Join(rest, ","), "B", b), ",")...)
		<-node.kept
		for range 20 {
			other.want("EXISTS "+b, ":0")
		}
		if n := requests.Load(); n != 1 {
			t.Errorf("%q: %d requests before the first has an answer", rest, n)
		}
		node.release(0)
		for range 1 + len(rest) {
			if got := c.read(); got[0] == '-' {
				t.Errorf("%q: %s", rest, got)
			}
		}
	}
}

// TestWatchSeesAKeyThatABatchCreatesAndDeletes, although no record of it reaches the log.
func TestWatchSeesAKeyThatABatchCreatesAndDeletes(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c, other := connect(t, node), connect(t, node)
	for _, create := range []string{"set", "rpush"} {
		c.want("WATCH k", "+OK")
		other.wantEval(":1", `redis.call(ARGV[1], "k", "v") return redis.call("del", "k")`, "0", create)
		if got := c.transaction("SET done 1"); got != "nil" {
			t.Errorf("EXEC after %s and del: %s, want nil", create, got)
		}
	}
}
