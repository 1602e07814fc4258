package resp

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// TestPipelinesAnswerAsOneByOne sends random commands on few keys in long pipelines to a
// node, whose groups answer in any order: the answers are those of a model that carries them out one
// by one.
func TestPipelinesAnswerAsOneByOne(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			t.Parallel()
			node := newTestNode(t)
			if seed%2 == 0 {
				node.look = func(op.Lookup) bool { return rand.N(4) > 0 }
			}
			c := connect(t, node)
			c.want("WRITEORDER "+[]string{"connection", "key"}[seed/2], "+OK")
			random := rand.New(rand.NewPCG(seed, 0))
			model := map[string]string{}
			for range 10 {
				var lines, want []string
				for range 60 {
					commands, answers := step(random, model)
					lines, want = append(lines, commands...), append(want, answers...)
				}
				c.send(lines...)
				for i := range lines {
					if got := c.read(); got != want[i] {
						t.Fatalf("%s: %q, want %q", lines[i], got, want[i])
					}
				}
			}
		})
	}
}

// step returns commands and what the model answers to them.
func step(random *rand.Rand, model map[string]string) (lines, answers []string) {
	key := fmt.Sprintf("k%d", random.IntN(6))
	one := func(line, answer string) ([]string, []string) { return []string{line}, []string{answer} }
	count := func() string {
		n, _ := strconv.Atoi(model[key]) // 0 if nothing stands there
		model[key] = strconv.Itoa(n + 1)
		return ":" + model[key]
	}
	switch random.IntN(20) {
	case 0, 1, 2, 3:
		value := strconv.Itoa(random.IntN(1000))
		model[key] = value
		return one("SET "+key+" "+value, "+OK")
	case 4, 5, 6, 7, 8, 9:
		if value, ok := model[key]; ok {
			return one("GET "+key, value)
		}
		return one("GET "+key, "nil")
	case 10, 11:
		return one("INCR "+key, count())
	case 12, 13:
		_, ok := model[key]
		delete(model, key)
		return one("DEL "+key, map[bool]string{true: ":1", false: ":0"}[ok])
	case 14:
		return []string{"MULTI", "INCR " + key, "EXEC"}, []string{"+OK", "+QUEUED", "[" + count() + "]"}
	case 15:
		return one("EVAL return(redis.call('INCR',KEYS[1])) 1 "+key, count())
	case 16:
		if _, ok := model[key]; ok {
			return one("KEYS "+key+"*", "["+key+"]")
		}
		return one("KEYS "+key+"*", "[]")
	case 17:
		if random.IntN(4) == 0 {
			clear(model)
			return one("FLUSHALL", "+OK")
		}
	}
	model[key] += "1"
	return one("APPEND "+key+" 1", ":"+strconv.Itoa(len(model[key])))
}

// connectWithSessions returns a connection to a node that has sessions with the groups of the keys, so
// that their writes reach the cluster at once.
func connectWithSessions(t *testing.T, node *testNode, keys ...string) *testClient {
	c := connect(t, node)
	for _, key := range keys {
		c.want("DEL "+key, ":0")
	}
	return c
}

// holdWrites keeps all writes from now on, and returns their operations as they come.
func holdWrites(node *testNode) <-chan op.Op {
	kept := make(chan op.Op, 10)
	node.setHold(func(req op.Request) bool {
		_, writes := req.Op.(op.Write)
		if writes {
			kept <- req.Op
		}
		return writes
	})
	return kept
}

// TestCommandsThatArriveTogetherAreASeries: with the reads of keys that it writes later. Other reads stay out of the log.
func TestCommandsThatArriveTogetherAreASeries(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c := connectWithSessions(t, node, "{t}a")
	c.want("WRITEORDER key", "+OK")
	kept := holdWrites(node)
	c.send("SET {t}a 1", "GET {t}b", "INCR {t}n", "GET {t}a", "APPEND {t}a 2", "STRLEN {t}c")
	series, ok := (<-kept).(txnop.Series)
	if !ok || len(series.Ops) != 4 || series.Ops[2].Code() != op.CodeGet {
		t.Errorf("sent %+v, want a series of three writes and a read", series)
	}
	<-node.kept
	node.release(0)
	for i, want := range []string{"+OK", "nil", ":1", "1", ":2", ":0"} {
		if got := c.read(); got != want {
			t.Errorf("answer %d: %q, want %q", i, got, want)
		}
	}
}

// TestSearchesAreNotDoneTogether: an entry with a thousand of them would stop a group for seconds.
func TestSearchesAreNotDoneTogether(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c := connectWithSessions(t, node, "l")
	var largest atomic.Int64
	node.setHold(func(req op.Request) bool {
		if series, ok := req.Op.(txnop.Series); ok {
			largest.Store(max(largest.Load(), int64(len(series.Ops))))
		}
		return false
	})
	c.send("RPUSH l a b", "LREM l 0 x", "LREM l 0 x", "LREM l 0 a")
	for i, want := range []string{":2", ":0", ":0", ":1"} {
		if got := c.read(); got != want {
			t.Errorf("answer %d: %q, want %q", i, got, want)
		}
	}
	if n := largest.Load(); n > 2 {
		t.Errorf("an entry has %d commands, want one search at most", n)
	}
}

// TestALongPipelineOnOneKeyTakesFewEntries: what has arrived while the first command was under way goes together.
func TestALongPipelineOnOneKeyTakesFewEntries(t *testing.T) {
	t.Parallel()
	const commands = 1000
	node := newTestNode(t)
	c := connectWithSessions(t, node, "n")
	kept := holdWrites(node)
	c.send(slices.Repeat([]string{"INCR n"}, commands)...)
	<-kept
	<-node.kept
	var writes atomic.Int64
	node.setHold(func(req op.Request) bool {
		if _, ok := req.Op.(op.Write); ok {
			writes.Add(1)
		}
		return false
	})
	node.release(0)
	for i := range commands {
		if got, want := c.read(), ":"+strconv.Itoa(i+1); got != want {
			t.Fatalf("answer %q, want %q", got, want)
		}
	}
	if n := writes.Load(); n > 9 {
		t.Errorf("%d commands took %d entries, want at most 10", commands, n+1)
	}
}

// TestACommandThatIsRefusedHarmsNoOther: if the node refuses a series as a whole, each command gets an
// answer of its own.
func TestACommandThatIsRefusedHarmsNoOther(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c := connectWithSessions(t, node, "{t}a")
	c.send("SET {t}a 1", "SET {t}b "+strings.Repeat("v", op.DefaultMaxValue+1), "INCR {t}a", "SET {t}c 3")
	for i, want := range []string{"+OK", "-ERR", ":2", "+OK"} {
		if got := c.read(); !strings.HasPrefix(got, want) {
			t.Errorf("answer %d: %.100q, want %q", i, got, want)
		}
	}
}

// TestALongAnswerEndsASeries: the rest is sent again.
func TestALongAnswerEndsASeries(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	value := strings.Repeat("v", txnop.SeriesAnswer/2)
	var commands, want []string
	for i := range 20 {
		commands = append(commands, "SET a "+value, "GET a", "INCR {a}n")
		want = append(want, "+OK", value, ":"+strconv.Itoa(i+1))
	}
	c.send(commands...)
	for i, want := range want {
		if got := c.read(); got != want {
			t.Fatalf("answer %d: %.100q, want %.100q", i, got, want)
		}
	}
}

// TestAConnectionReadsItsOwnWrites at level session: the bound of a read is what the write has shown.
func TestAConnectionReadsItsOwnWrites(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	var bounds []uint64
	node.hold = func(req op.Request) bool {
		if _, reads := req.Op.(op.Read); reads {
			if req.Level != op.Session {
				t.Errorf("a read at level %s, want session", req.Level)
			}
			bounds = append(bounds, req.Bound)
		}
		return false
	}
	c := connect(t, node)
	c.want("READMODE session", "+OK")
	c.want("GET a", "nil")
	c.want("SET a 1", "+OK")
	c.want("GET a", "1")
	if len(bounds) != 2 || bounds[0] != 0 || bounds[1] == 0 {
		t.Errorf("reads with the bounds %d, want 0 and the write's index", bounds)
	}
}

// TestWhatTheReplicaHereDoesNotShowIsAskedOfTheLeader at level session.
func TestWhatTheReplicaHereDoesNotShowIsAskedOfTheLeader(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	node.late = true
	var levels []op.Level
	node.hold = func(req op.Request) bool {
		if _, reads := req.Op.(op.Read); reads {
			levels = append(levels, req.Level)
		}
		return false
	}
	c := connect(t, node)
	c.want("READMODE session", "+OK")
	c.want("GET a", "nil")
	c.want("SET a 1", "+OK")
	c.want("GET a", "1")
	if len(levels) != 2 || levels[0] != op.Session || levels[1] != op.Linearizable {
		t.Errorf("reads at the levels %v, want session and linearizable", levels)
	}
}

func TestNobodyWaitsForAnswersThatAreNotWanted(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.send("CLIENT REPLY OFF", "SET a 1", "GET a", "NOPE", "CLIENT REPLY ON", "GET a", "CLIENT REPLY SKIP", "GET a", "PING")
	for _, want := range []string{"+OK", "1", "+PONG"} {
		if got := c.read(); got != want {
			t.Errorf("answer %q, want %q", got, want)
		}
	}
}

// TestALongPipelineIsAnsweredWhileItArrives: a client that never pauses gets replies.
func TestALongPipelineIsAnsweredWhileItArrives(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	var sender sync.WaitGroup
	sender.Go(func() {
		_, _ = io.Copy(c.conn, &endless{b: []byte(strings.Repeat(bulks("INCR", "n"), 4000))}) // until the connection is closed
	})
	defer sender.Wait()
	defer c.conn.Close()
	if got := c.read(); got != ":1" {
		t.Errorf("%s, want :1", got)
	}
}
