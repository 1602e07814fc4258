package resp

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/bubble"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/resp/script"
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

// TestScriptsThatArriveTogetherShareATransaction, if their keys are in one group.
func TestScriptsThatArriveTogetherShareATransaction(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	here, elsewhere := keysApart(node)
	c := connectWithSessions(t, node, here, elsewhere)
	c.eval("SCRIPT", "LOAD", increment)
	var txns atomic.Int64
	node.setHold(func(req op.Request) bool {
		if _, ok := req.Op.(op.Txn); ok {
			txns.Add(1)
		}
		return false
	})
	for _, key := range []string{here, elsewhere} {
		call := "EVALSHA " + script.SHA(increment) + " 1 " + key
		c.send(call, call, call, call)
	}
	for i := range 8 {
		if got, want := c.read(), ":"+strconv.Itoa(i%4+1); got != want {
			t.Errorf("answer %d: %q, want %q", i, got, want)
		}
	}
	if n := txns.Load(); n != 2 {
		t.Errorf("8 scripts took %d transactions, want one for each group", n)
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

// TestNoCommandOfABatchWaitsForALongOneBehindIt, with and without a lane.
func TestNoCommandOfABatchWaitsForALongOneBehindIt(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"k", "without a lane"} {
		bubble.Test(t, func(t *testing.T) {
			l, _ := newLane(t, time.Millisecond)
			s := l.conn.server
			do := func(steps ...func(*attempt, query, *wire.Reply) error) *turn {
				c := &conn{server: s, session: newSession(s.read, access.System), ctx: s.ctx}
				ctx, cancel := context.WithTimeout(s.ctx, s.cfg.CommandTimeout)
				defer cancel()
				w := work{apart: true}
				for _, do := range steps {
					w.commands = append(w.commands, query{command: &command{keys: oneKey, steps: do}, args: [][]byte{[]byte(key)}})
				}
				x := newTurn(ctx, c, new(wire.Reply), w)
				c.settle(ctx, x, nil)
				return x
			}
			short := func(t *attempt, _ query, r *wire.Reply) error { r.OK(); return write(t, r) }
			endless := func(t *attempt, _ query, _ *wire.Reply) error { <-t.ctx.Done(); return wire.ErrLate }
			start := time.Now()
			if x := do(short, short, endless, short); x.err != nil || len(x.answers()) != 2 || time.Since(start) > turnTime {
				t.Errorf("%s: after %v: %d answers, error %v; want the first two within %v", key, time.Since(start), len(x.answers()), x.err, turnTime)
			}
			if answers := do(endless, short).answers(); len(answers) != 1 || answers[0][0] != '-' {
				t.Errorf("%s: answers %q, want the error of the endless one", key, answers)
			}
		})
	}
}

// TestALostBatchIsNotDoneAgain: an attempt at its first command has failed, then all were sent to the leader, and nobody knows more.
func TestALostBatchIsNotDoneAgain(t *testing.T) {
	t.Parallel()
	x := &turn{reply: new(wire.Reply), work: work{apart: true, commands: make([]query, 3)}, ends: []int{0}}
	new(lane).lose([]*turn{x})
	if n := len(x.answers()); n != 3 {
		t.Errorf("%d commands have an answer, want all 3", n)
	}
}
