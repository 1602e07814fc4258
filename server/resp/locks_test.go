package resp

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
)

func TestLocksWithTokens(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	_, address := startServer(t, ServerConfig{Node: node})
	a, b := dial(t, address), dial(t, address)
	first := a.do("RR.LOCK l 60000")[1:]
	b.want("RR.LOCK l 60000", "nil")
	b.want("RR.LOCK l 60000 WAIT 1", "nil")
	a.want("RR.EXTEND l "+first+" 60000", ":1")
	a.want("RR.FENCED l "+first+" SET k 1", "+OK")
	b.send("RR.LOCK l 60000 WAIT 20000")
	a.want("RR.UNLOCK l "+first, ":1")
	second := b.read()[1:]
	b.want("RR.FENCED l "+second+" INCR k", ":2")
	for _, late := range []string{"SET k 0", "INCR k", "DEL k", "EXPIRE k 1"} {
		if got := a.do("RR.FENCED l " + first + " " + late); !strings.HasPrefix(got, "-FENCED") {
			t.Errorf("%s by the holder before: %s", late, got)
		}
	}
	a.want("RR.UNLOCK l "+first, ":0")
	a.want("RR.EXTEND l "+first+" 1000", ":0")
	a.want("GET k", "2")
	node.Advance(time.Minute)
	b.want("RR.UNLOCK l "+second, ":0")
}

// TestLocksAreNoPartOfTransactions: a transaction or script may run several times, and what it did before is undone. A lock would stay.
func TestLocksAreNoPartOfTransactions(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("MULTI", "+OK")
	c.want("RR.LOCK l 60000", "-ERR Command not allowed inside a transaction")
	c.want("DISCARD", "+OK")
	c.wantEval("-ERR This Redis command is not allowed from script", `return redis.pcall("RR.LOCK", "l", "60000")`, "0")
	if got := c.do("RR.LOCK l 60000"); got[0] != ':' {
		t.Errorf("the lock is not free: %s", got)
	}
}

// TestWhoeverHangsUpStopsWaiting: else the lock would pass to somebody who is gone.
func TestWhoeverHangsUpStopsWaiting(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	_, address := startServer(t, ServerConfig{Node: node})
	first := dial(t, address).do("RR.LOCK l 3600000")[1:]
	gone := dial(t, address)
	gone.send("RR.LOCK l 3600000 WAIT 3600000")
	queue := func() int64 { return node.Do(op.Request{Op: lockop.ShowLock{Name: []byte("l")}}).Number }
	for queue() != 2 && t.Context().Err() == nil {
	}
	gone.conn.Close()
	for queue() != 1 && t.Context().Err() == nil {
	}
	c := dial(t, address)
	c.want("RR.UNLOCK l "+first, ":1")
	if got := c.do("RR.LOCK l 1000"); got[0] != ':' {
		t.Errorf("the lock is not free: %s", got)
	}
}

// TestAStopDisconnectsClientsThatWaitForALock, so that a stop does not take as long as the wait.
func TestAStopDisconnectsClientsThatWaitForALock(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	s, address := startServer(t, ServerConfig{Node: node})
	a, b := dial(t, address), dial(t, address)
	a.do("RR.LOCK l 600000")
	b.send("RR.LOCK l 600000 WAIT 600000")
	for node.Do(op.Request{Op: lockop.ShowLock{Name: []byte("l")}, Level: op.Linearizable}).Number < 2 {
		runtime.Gosched()
	}
	if err := s.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	b.ended()
}

func TestSharedLocks(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	if one, two := c.do("RR.LOCK l 60000 SHARED"), c.do("RR.LOCK l 60000 SHARED"); one == two || two[0] != ':' {
		t.Errorf("two shares: %s, %s", one, two)
	}
	c.want("RR.LOCK l 60000", "nil")
}

func TestBadLockCommands(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	for command, want := range map[string]string{
		"RR.LOCK l x": "not an integer", "RR.LOCK l 0": "ttl", "RR.LOCK l 5": "ttl", "RR.LOCK l -1": "ttl", "RR.LOCK l 9999999999999": "ttl", "RR.LOCK l 1000 WAIT -1": "wait", "RR.LOCK l 1000 WAIT": "syntax", "RR.LOCK l 1000 NOW": "syntax",
		"RR.UNLOCK l x": "token", "RR.UNLOCK l 0": "token", "RR.EXTEND l 1 0": "ttl", "RR.FENCED l 1 NOSUCH k": "unknown command",
		"RR.FENCED l 1 GET": "wrong number of arguments", "RR.FENCED l 1 MULTI": "cannot be executed under a lock",
		"RR.LOCK " + strings.Repeat("n", 5000) + " 1000": "name",
	} {
		if got := c.do(command); got[0] != '-' || !strings.Contains(got, want) {
			t.Errorf("%.40s: %s; want an error with %q", command, got, want)
		}
	}
	if got := c.do("EXISTS l"); got != ":0" {
		t.Errorf("the lock is a key: %s", got)
	}
}

func TestEarlierAnswersDoNotWaitForALock(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.send("RR.LOCK l 3600000", "RR.LOCK l 1000 WAIT 3600000")
	if got := c.read(); got[0] != ':' {
		t.Errorf("got %s, want a token", got)
	}
}
