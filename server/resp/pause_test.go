package resp

import (
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// awaitHeld returns when the newest connection waits in a command, after it has sent its earlier replies.
func awaitHeld(t *testing.T, s *Server) {
	t.Helper()
	held := func(c *conn) bool {
		return c.session.ID == s.lastID.Load() && c.session.Time.Running() && !c.replies.Writing()
	}
	deadline := time.Now().Add(answerPatience)
	for !slices.ContainsFunc(s.conns(), held) {
		if time.Now().After(deadline) {
			t.Fatal("the command does not wait")
		}
		runtime.Gosched()
	}
}

func TestAPauseHoldsEveryWayToRunACommand(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	node.look = func(op.Lookup) bool { return true }
	s, addr := startServer(t, ServerConfig{Node: node})
	admin := dial(t, addr)
	for _, test := range []struct{ mode, lines, want string }{
		{"WRITE", "INCR k", ":1"},
		{"WRITE", "GET k;INCR k;PING;INCR k;GET k", "0;:1;+PONG;:2;2"},
		{"WRITE", "MULTI;INCR k;EXEC", "+OK;+QUEUED;[:1]"},
		{"WRITE", "EVAL return(redis.call('incr','k')) 0", ":1"},
		{"WRITE", "PUBLISH c m", ":0"},
		{"WRITE", "FLUSHALL", "+OK"},
		{"WRITE", "FUNCTION FLUSH", "+OK"},
		{"ALL", "GET k", "0"},
		{"ALL", "PING", "+PONG"},
	} {
		admin.want("SET k 0", "+OK")
		c := dial(t, addr)
		for range 20 { // enough for an event loop to take over
			c.want("GET k", "0")
		}
		admin.send("SET k 0", "CLIENT PAUSE 3600000 "+test.mode)
		if got := admin.read() + admin.read(); got != "+OK+OK" {
			t.Fatal(got)
		}
		c.send(strings.Split(test.lines, ";")...)
		awaitHeld(t, s)
		if test.mode == "WRITE" {
			admin.want("GET k", "0")
			admin.want("EVAL_RO return(redis.call('get','k')) 0", "0")
		}
		admin.want("CLIENT UNPAUSE", "+OK")
		for want := range strings.SplitSeq(test.want, ";") {
			if got := c.read(); got != want {
				t.Errorf("%s: got %s, want %s", test.lines, got, want)
			}
		}
	}
}

func TestABlockedClientPopsAfterThePause(t *testing.T) {
	t.Parallel()
	s, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	c := dial(t, addr)
	c.send("BLPOP l 0")
	awaitHeld(t, s)
	admin := dial(t, addr)
	admin.want("CLIENT PAUSE 3600000 WRITE", "+OK")
	push := op.Element{Key: []byte("l"), Name: []byte("rpush"), Args: [][]byte{[]byte("job")}}
	if res := s.cfg.Cluster.Do(t.Context(), push, caller.Options{User: access.System}); res.Err != nil {
		t.Fatal(res.Err)
	}
	for range 100 {
		admin.want("LLEN l", ":1")
	}
	admin.want("CLIENT UNPAUSE", "+OK")
	if got := c.read(); got != "[l job]" {
		t.Errorf("got %s, want the job", got)
	}
}

func TestAFailoverDropsPausedWrites(t *testing.T) {
	t.Parallel()
	s, addr, demote := startMaster(t)
	c := dial(t, addr)
	c.want("CLIENT PAUSE 3600000 WRITE", "+OK")
	c.send("SET k v")
	awaitHeld(t, s)
	demote()
	c.ended()
	c = dial(t, addr)
	c.want("CLIENT UNPAUSE", "+OK")
	c.want("GET k", "nil")
}
