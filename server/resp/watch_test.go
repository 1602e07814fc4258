package resp

import (
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

func (c *testClient) wantExec(line, want string) {
	c.t.Helper()
	c.want("MULTI", "+OK")
	c.want(line, "+QUEUED")
	c.want("EXEC", want)
}

func TestFailedWatchMissesNoChange(t *testing.T) {
	t.Parallel()
	var failing atomic.Bool
	node := newTestNode(t)
	node.bend = func(req op.Request, _ op.Result) *op.Error {
		if req.Op.Code() == op.CodeStat && failing.Swap(false) {
			return op.Invalid("test", "fails")
		}
		return nil
	}
	_, addr := startServer(t, ServerConfig{Node: node})
	c, other := dial(t, addr), dial(t, addr)
	for _, tc := range []struct{ again, change, want string }{
		{"WATCH a b", "DEL a", "nil"},
		{"WATCH a", "DEL b", "nil"},
		{"SELECT 0", "DEL a", "nil"},
		{"WATCH a b", "PING", "[+OK]"},
		{"UNWATCH", "DEL a", "[+OK]"},
	} {
		other.want("MSET a 1 b 1", "+OK")
		failing.Store(true)
		c.wantPrefix("WATCH a b", "-")
		c.want(tc.again, "+OK")
		other.do(tc.change)
		c.wantExec("SET paid 1", tc.want)
	}
}

func TestReadsAfterWatchAreFresh(t *testing.T) {
	t.Parallel()
	var weak atomic.Bool
	node := newTestNode(t)
	node.setHold(func(req op.Request) bool {
		if req.Op.Code() == op.CodeGet {
			weak.Store(req.Level < op.Linearizable)
		}
		return false
	})
	c := connect(t, node)
	for _, mode := range []string{"local", "session", "bounded 5000"} {
		for _, step := range []struct {
			line string
			weak bool
		}{{"READMODE " + mode, true}, {"WATCH a", false}, {"READMODE " + mode, false}, {"UNWATCH", true}} {
			c.want(step.line, "+OK")
			c.want("READMODE", mode)
			c.want("GET a", "nil")
			if weak.Load() != step.weak {
				t.Errorf("%s, after %s: a weak read: %v, want %v", mode, step.line, weak.Load(), step.weak)
			}
		}
	}
}

// TestWatchOfAMissingKeyLastsUntilTheCommit: others write after EXEC has run, and before its commit.
func TestWatchOfAMissingKeyLastsUntilTheCommit(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		others []string
		want   string
	}{
		"created and deleted":     {[]string{"SET k 1", "DEL k"}, "nil"},
		"both in one transaction": {[]string{"MULTI", "SET k 1", "DEL k", "EXEC"}, "nil"},
		"a neighbour":             {[]string{"SET {k}2 1"}, "[+OK]"},
		"a flush":                 {[]string{"FLUSHALL"}, "[+OK]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := newTestNode(t)
			c := connectWithSessions(t, node, "k")
			other := connect(t, &testNode{Node: node.Node})
			kept := holdWrites(node)
			c.want("WATCH k", "+OK") // so it writes nothing
			c.want("MULTI", "+OK")
			c.want("SET {k}done 1", "+QUEUED")
			c.send("EXEC")
			<-kept
			<-node.kept
			for _, line := range tc.others {
				other.do(line)
			}
			node.setHold(nil)
			node.release(0)
			if got := c.read(); got != tc.want {
				t.Errorf("EXEC: %s, want %s", got, tc.want)
			}
		})
	}
}

// TestWatchOfAMissingKeyCommitsInABusySlot: a neighbour is written right before each commit.
func TestWatchOfAMissingKeyCommitsInABusySlot(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	node.setHold(func(req op.Request) bool {
		if req.Op.Code() == op.CodeTxn {
			node.Do(op.Request{Op: op.Set{Key: []byte("{k}2")}})
		}
		return false
	})
	c := connect(t, node)
	c.want("WATCH k", "+OK")
	c.wantExec("SET k 1", "[+OK]")
}
