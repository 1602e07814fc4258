package resp

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// twoKeys returns keys of different groups.
func keysApart(n *testNode) (a, b string) {
	a = "a"
	for i := 0; ; i++ {
		if b = fmt.Sprintf("b%d", i); n.GroupOf(a) != n.GroupOf(b) {
			return a, b
		}
	}
}

// TestTransactionsThatCollideAllHappen: each reads before it writes.
func TestTransactionsThatCollideAllHappen(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	a, b := keysApart(node)
	_, addr := startServer(t, ServerConfig{Node: node})
	const clients, rounds = 4, 20
	var wg sync.WaitGroup
	for range clients {
		c := dial(t, addr)
		wg.Go(func() {
			for range rounds {
				c.do("INCRBYFLOAT float 0.5")
				c.do("MULTI")
				c.do("APPEND " + a + " x")
				c.do("APPEND " + b + " x")
				if got := c.do("EXEC"); got[0] != '[' {
					t.Errorf("EXEC: %s", got)
				}
				for ok := false; !ok; {
					c.do("WATCH watched")
					n, _ := strconv.Atoi(c.do("GET watched")) // nil at first
					c.do("MULTI")
					c.do("SET watched " + strconv.Itoa(n+1))
					ok = c.do("EXEC") != "nil"
				}
			}
		})
	}
	wg.Wait()
	c := dial(t, addr)
	c.want("GET float", strconv.Itoa(clients*rounds/2))
	c.want("STRLEN "+a, ":"+strconv.Itoa(clients*rounds))
	c.want("STRLEN "+b, ":"+strconv.Itoa(clients*rounds))
	c.want("GET watched", strconv.Itoa(clients*rounds))
}

// TestATransactionOfUnknownOutcomeIsAskedFor: the answer is lost, and it happens once.
func TestATransactionOfUnknownOutcomeIsAskedFor(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	a, b := keysApart(node)
	lost := 0
	node.bend = func(req op.Request, res op.Result) *op.Error {
		if txn, ok := req.Op.(txnop.Txn); ok && txn.Spans() && res.Err == nil {
			lost++
			return op.UnknownOutcome("the answer is lost")
		}
		return nil
	}
	c := connect(t, node)
	c.want("MSET "+a+" 1 "+b+" 2", "+OK")
	c.want("RENAME "+a+" "+b, "+OK")
	if lost != 2 {
		t.Errorf("%d answers were lost, want 2", lost)
	}
	c.want("MGET "+a+" "+b, "[nil 1]")
}

// TestAWriteOfUnknownOutcomeSaysSo, with a word on which no client repeats it.
func TestAWriteOfUnknownOutcomeSaysSo(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	node.bend = func(req op.Request, res op.Result) *op.Error {
		if _, writes := req.Op.(op.Write); writes && res.Err == nil {
			return op.UnknownOutcome("the answer is lost")
		}
		return nil
	}
	c := connect(t, node)
	c.want("APPEND a x", "-UNKNOWN the outcome is not known: the answer is lost")
	c.want("GET a", "x")
}

// TestACommitOfUnknownOutcomeIsNotRunAgain uses commands that need the executor. The script has time left when its commit gives up.
func TestACommitOfUnknownOutcomeIsNotRunAgain(t *testing.T) {
	t.Parallel()
	for _, increment := range []string{"INCRBYFLOAT a 1", "EVAL redis.call('incr','a') 1 a"} {
		bubble.Test(t, func(t *testing.T) {
			node := newTestNode(t)
			node.bend = func(req op.Request, res op.Result) *op.Error {
				if _, commits := req.Op.(txnop.Txn); commits && res.Err == nil {
					return op.UnknownOutcome("the answer is lost")
				}
				return nil
			}
			c := bubbleServer(t, ServerConfig{Node: node})()
			c.want(increment, "-UNKNOWN the outcome is not known: the answer is lost")
			c.want("GET a", "1")
		})
	}
}

// TestATransactionReadsAtOneInstant: both keys change after the first was read.
func TestATransactionReadsAtOneInstant(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	a, b := keysApart(node)
	node.remote = true
	changed := false
	node.bend = func(req op.Request, _ op.Result) *op.Error {
		if o, reads := req.Op.(op.InspectHead); reads && string(o.Key) == a && !changed {
			changed = true
			for _, key := range []string{a, b} {
				node.Do(op.Request{Op: op.Set{Key: []byte(key), Value: []byte("1")}})
			}
		}
		return nil
	}
	c := connect(t, node)
	c.want("MSET "+a+" 0 "+b+" 0", "+OK")
	c.want("MULTI", "+OK")
	c.want("MGET "+a+" "+b, "+QUEUED")
	c.want("EXEC", "[[1 1]]")
}

// TestALostWatchIsAnsweredOnce, also when what was tried has answers already.
func TestALostWatchIsAnsweredOnce(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("WATCH a", "+OK")
	c.want("SET a x", "+OK")
	c.want("MULTI", "+OK")
	c.want("APPEND a y", "+QUEUED")
	c.want("EXEC", "nil")
	c.want("GET a", "x")
}

func TestATransactionTooLongIsRefused(t *testing.T) {
	c := connect(t, newTestNode(t))
	c.want("MULTI", "+OK")
	echo := "ECHO " + strings.Repeat("x", op.MaxValueLimit)
	for range wire.MaxRequest/op.MaxValueLimit - 1 {
		c.want(echo, "+QUEUED")
	}
	c.want(echo, "-ERR the transaction is too long: the limits are 1048576 commands and 134217728 bytes")
	c.want("EXEC", "-EXECABORT Transaction discarded because of previous errors.")
}

// TestAValueChangedInPlaceEndsWhenItDid: a deadline that is known here to a few ms only is
// not written again.
func TestAValueChangedInPlaceEndsWhenItDid(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	kept := 0
	node.bend = func(req op.Request, res op.Result) *op.Error {
		txn, ok := req.Op.(txnop.Txn)
		if !ok || res.Err != nil {
			return nil
		}
		if o := txn.Then[0].(op.Set); o.KeepTTL && o.TTL == 0 {
			kept++
		}
		return nil
	}
	c := connect(t, node)
	c.want("SET a 1 EX 7200", "+OK")
	c.want("INCRBYFLOAT a 1", "2")
	c.want("INCRBYFLOAT a 0.5", "2.5")
	c.wantHours("a", 2)
	if kept != 2 {
		t.Errorf("%d of 2 writes keep the deadline", kept)
	}
}

// TestACommandThatIsRefusedDoesNotStopTheOthers, as in Redis.
func TestACommandThatIsRefusedDoesNotStopTheOthers(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("SET word x", "+OK")
	for _, line := range []string{"MULTI", "SET a 1", "INCR word", "SET b 2"} {
		c.do(line)
	}
	c.want("EXEC", "[+OK -ERR value is not an integer or out of range +OK]")
	c.want("MGET a b", "[1 2]")
}

// nodeWithoutKeyWatches makes WATCH write markers, as at a node without a replica.
type nodeWithoutKeyWatches struct{ *testNode }

func (nodeWithoutKeyWatches) WatchKey([]byte) op.KeyWatch { return nil }

func TestAWatchedKeyThatWasAbsentHasToBeSoAllTheTime(t *testing.T) {
	t.Parallel()
	t.Run("with a replica", func(t *testing.T) {
		checkWatchOfAnAbsentKey(t, ServerConfig{Node: newTestNode(t)})
	})
	t.Run("with a marker", func(t *testing.T) {
		checkWatchOfAnAbsentKey(t, ServerConfig{Node: nodeWithoutKeyWatches{newTestNode(t)}})
	})
}

func checkWatchOfAnAbsentKey(t *testing.T, cfg ServerConfig) {
	_, addr := startServer(t, cfg)
	c, same, other := dial(t, addr), dial(t, addr), dial(t, addr)
	for _, tc := range []struct {
		others []string
		want   string
	}{
		{[]string{"SET k 1", "DEL k"}, "nil"},
		{[]string{"SET k 1"}, "nil"},
		{[]string{"SET {k}2 1", "DEL {k}2", "DEL k", "GET k"}, "[+OK]"},
	} {
		c.want("WATCH k", "+OK")
		same.want("WATCH k", "+OK") // does not disturb
		for _, line := range tc.others {
			other.do(line)
		}
		c.want("MULTI", "+OK")
		c.want("SET done 1", "+QUEUED")
		c.want("EXEC", tc.want)
		other.do("DEL k")
	}
	same.want("MULTI", "+OK")
	same.want("EXEC", "nil")
}

// TestDeadlinesInATransactionAreThoseNamed, however long it is queued.
func TestDeadlinesInATransactionAreThoseNamed(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	c := connect(t, node)
	c.want("SET b 1", "+OK")
	deadline := node.Now() + time.Hour.Milliseconds()
	c.want("MULTI", "+OK")
	c.want(fmt.Sprintf("SET a 1 PXAT %d", deadline), "+QUEUED")
	c.want(fmt.Sprintf("PEXPIREAT b %d", deadline), "+QUEUED")
	node.Advance(10 * time.Minute)
	c.want("EXEC", "[+OK :1]")
	for _, key := range []string{"a", "b"} {
		got, err := strconv.ParseInt(strings.TrimPrefix(c.do("PTTL "+key), ":"), 10, 64)
		if most := (50 * time.Minute).Milliseconds(); err != nil || got > most || got < most-time.Minute.Milliseconds() {
			t.Errorf("%s has %d ms left, want %d", key, got, most)
		}
	}
}

func TestATransactionWithTooLongAReplyWritesNothing(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t), MaxAnswer: 1000})
	c := dial(t, addr)
	c.want("SETRANGE {a}long 2000 v", ":2001")
	c.want("MULTI", "+OK")
	c.want("INCR {a}n", "+QUEUED")
	c.want("GET {a}long", "+QUEUED")
	c.want("EXEC", "-ERR the answer would be too long: the limit is 1000 bytes")
	c.want("GET {a}n", "nil")
}

func TestAFailedTransactionChangesNoSetting(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("MULTI", "+OK")
	c.want("CONFIG SET slowlog-max-len 7", "+QUEUED")
	c.want("EXEC", "[+OK]")
	c.want("WATCH k", "+OK")
	c.want("SET k 1", "+OK")
	c.want("MULTI", "+OK")
	c.want("CONFIG SET slowlog-max-len 8", "+QUEUED")
	c.do("EXEC")
	c.want("CONFIG GET slowlog-max-len", "[slowlog-max-len 7]")
}
