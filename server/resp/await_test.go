package resp

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// awaitBlocked waits until so many clients of s wait.
func awaitBlocked(t *testing.T, s *Server, clients int) {
	t.Helper()
	for {
		n := 0
		for _, c := range s.conns() {
			if c.session.Blocked.Load() != nil {
				n++
			}
		}
		if n == clients {
			return
		}
		if t.Context().Err() != nil {
			t.Fatalf("%d clients wait, want %d", n, clients)
		}
		runtime.Gosched()
	}
}

// TestOneElementWakesOneClient, the one that has waited for longest.
func TestOneElementWakesOneClient(t *testing.T) {
	t.Parallel()
	s, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	c := dial(t, addr)
	clients := make([]*testClient, 5)
	for i := range clients {
		clients[i] = dial(t, addr)
		command := []string{"BLPOP other q 0", "BRPOP q 0", "BLMPOP 0 1 q LEFT", "BLMOVE q done LEFT RIGHT 0", "BRPOPLPUSH q done 0"}[i]
		clients[i].send("PING", command)
		if got := clients[i].read(); got != "+PONG" { // it does not wait with the second one
			t.Errorf("PING: %s", got)
		}
		awaitBlocked(t, s, i+1)
	}
	for i, want := range []string{"[q 0]", "[q 1]", "[q [2]]", "3", "4"} {
		c.want(fmt.Sprintf("RPUSH q %d", i), ":1")
		if got := clients[i].read(); got != want {
			t.Errorf("client %d got %s, want %s", i, got, want)
		}
		awaitBlocked(t, s, len(clients)-i-1)
	}
	c.want("LRANGE done 0 -1", "[4 3]")
	c.want("EXISTS q", ":0")
}

// TestSeveralElementsWakeSeveralClients also if one command has pushed them, and those of another type wake nobody.
func TestSeveralElementsWakeSeveralClients(t *testing.T) {
	t.Parallel()
	s, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	c := dial(t, addr)
	clients := make([]*testClient, 3)
	for i := range clients {
		clients[i] = dial(t, addr)
		clients[i].send("BZPOPMIN z 0")
		awaitBlocked(t, s, i+1)
	}
	c.want("RPUSH z x", ":1")
	c.want("DEL z", ":1")
	c.want("ZADD z 1 a 2 b", ":2")
	for i, want := range []string{"[z a 1]", "[z b 2]"} {
		if got := clients[i].read(); got != want {
			t.Errorf("client %d got %s, want %s", i, got, want)
		}
	}
	awaitBlocked(t, s, 1)
	id := clientID(s)
	c.want(fmt.Sprintf("CLIENT UNBLOCK %d ERROR", id), ":1")
	if got := clients[2].read(); got != "-UNBLOCKED client unblocked via CLIENT UNBLOCK" {
		t.Errorf("the last client got %s", got)
	}
	c.want(fmt.Sprintf("CLIENT UNBLOCK %d", id), ":0")
}

// clientID returns that of a client that waits.
func clientID(s *Server) int64 {
	for _, c := range s.conns() {
		if c.session.Blocked.Load() != nil {
			return c.session.ID
		}
	}
	return 0
}

// TestEachElementIsTakenOnce, with clients at several nodes.
func TestEachElementIsTakenOnce(t *testing.T) {
	t.Parallel()
	first := newTestNode(t)
	const nodes, clients, elements = 2, 3, 100
	var mu sync.Mutex
	var all sync.WaitGroup
	taken := map[string]int{}
	for range nodes {
		_, addr := startServer(t, ServerConfig{Node: &testNode{Node: first.Node}})
		for range clients {
			c := dial(t, addr)
			all.Go(func() {
				for {
					got := c.do("BLPOP urgent q 0")
					if got == "[q end]" {
						return
					}
					mu.Lock()
					taken[got]++
					mu.Unlock()
				}
			})
		}
	}
	c := connect(t, first)
	for i := range elements {
		if got := c.do(fmt.Sprintf("RPUSH %s %d", []string{"urgent", "q"}[i%2], i)); got[0] != ':' {
			t.Errorf("RPUSH: %s", got)
		}
	}
	c.do("RPUSH q" + strings.Repeat(" end", nodes*clients))
	all.Wait()
	c.want("EXISTS q", ":0")
	for i := range elements {
		e := fmt.Sprintf("[%s %d]", []string{"urgent", "q"}[i%2], i)
		if taken[e] != 1 {
			t.Errorf("%s was taken %d times", e, taken[e])
		}
		delete(taken, e)
	}
	if len(taken) > 0 {
		t.Errorf("other answers: %v", taken)
	}
}

// TestWhoeverHasLeftGetsNoElement: it goes to the next one.
func TestWhoeverHasLeftGetsNoElement(t *testing.T) {
	t.Parallel()
	s, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	gone, next, c := dial(t, addr), dial(t, addr), dial(t, addr)
	gone.send("BLPOP q 0")
	awaitBlocked(t, s, 1)
	next.send("BLPOP q 0")
	awaitBlocked(t, s, 2)
	if runtime.GOOS == "linux" {
		gone.send("BLPOP q 0") // it stays unread, in front of the end of the connection
	}
	gone.conn.Close()
	c.want("RPUSH q x", ":1")
	if got := next.read(); got != "[q x]" {
		t.Errorf("the next client got %s", got)
	}
}

// TestClientsKeepWaitingWithoutALeader, for longer than a command may take.
func TestClientsKeepWaitingWithoutALeader(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"BLPOP q 0.01", "BLMOVE q done LEFT RIGHT 0.01", "XREAD BLOCK 10 STREAMS s $", "XREAD BLOCK 10 STREAMS s 0", "XREADGROUP GROUP g c BLOCK 10 STREAMS s >"} {
		_, addr := startServer(t, ServerConfig{Node: newTestNode(t), CommandTimeout: time.Nanosecond}) // no try is in time
		dial(t, addr).want(command, "nil")
	}
}

// TestBlockedClientsAreServedBeforeThePushersNextCommand, also if that has arrived with the push.
func TestBlockedClientsAreServedBeforeThePushersNextCommand(t *testing.T) {
	t.Parallel()
	s, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	pusher, mover, popper := dial(t, addr), dial(t, addr), dial(t, addr)
	for _, push := range []string{"RPUSH wait a b", "EVAL return(redis.call('rpush',KEYS[1],'a','b')) 1 wait"} {
		mover.send("BLMOVE wait active LEFT RIGHT 0")
		popper.send("BLPOP wait 0")
		for len(slices.DeleteFunc(s.conns(), func(c *conn) bool { return c.session.Blocked.Load() == nil })) < 2 {
			pusher.do("PING")
		}
		pusher.send(push, "LLEN wait")
		if pushed, left := pusher.read(), pusher.read(); pushed != ":2" || left != ":0" {
			t.Errorf("%s: %s, and %s are left; want :2 and :0", push, pushed, left)
		}
		mover.read()
		popper.read()
	}
}

func TestAReaderOfAStreamWaitsWhileItsKeyHasAnotherType(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	var refused atomic.Bool
	node.bend = func(_ op.Request, res op.Result) *op.Error {
		refused.CompareAndSwap(false, res.Err.Is(op.ErrConflict))
		return nil
	}
	s, addr := startServer(t, ServerConfig{Node: node})
	c, reader := dial(t, addr), dial(t, addr)
	reader.send("XREAD BLOCK 0 STREAMS s $")
	for !slices.ContainsFunc(s.conns(), func(c *conn) bool { return c.session.Blocked.Load() != nil }) {
		c.do("PING")
	}
	for !refused.Load() {
		c.do("LPUSH s 1")
	}
	c.transaction("DEL s", "XADD s 1-1 f v")
	if got, want := reader.read(), "[[s [[1-1 [f v]]]]]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
