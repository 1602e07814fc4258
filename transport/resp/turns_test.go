package resp

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/bubble"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// TestCommandsThatWaitShareATransaction: those that come while one is under way.
func TestCommandsThatWaitShareATransaction(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l, carryOut := newLane(t, time.Second)
		ran := 0 // by one command at a time
		for range 21 {
			go carryOut(func(t *attempt, r *wire.Reply) error { ran++; return write(t, r) })
			synctest.Wait()
		}
		time.Sleep(3 * time.Second)
		if n := l.conn.server.cfg.Node.(*turnNode).txns.Load(); n != 2 || ran != 21 {
			t.Errorf("%d transactions for %d commands, want 2 for 21", n, ran)
		}
	})
}

// TestNodesTakeTurnsAtAKey: none is always the last, and each script counts once.
func TestNodesTakeTurnsAtAKey(t *testing.T) {
	t.Parallel()
	first := newTestNode(t)
	first.look = func(op.Lookup) bool { return true }
	const clients, rounds = 4, 25
	var all sync.WaitGroup
	for range 3 {
		_, addr := startServer(t, ServerConfig{Node: &testNode{Node: first.Node, look: first.look}})
		for range clients {
			c := dial(t, addr)
			all.Go(func() {
				for range rounds {
					c.wantEval(":", increment, "1", "n")
				}
			})
		}
	}
	all.Wait()
	connect(t, first).want("GET n", strconv.Itoa(3*clients*rounds))
}

// TestACommandThatDoesNotFitInATurnIsCarriedOutAllTheSame: together two have too many keys, and a
// third one alone asks what takes long.
func TestACommandThatDoesNotFitInATurnIsCarriedOutAllTheSame(t *testing.T) {
	t.Parallel()
	s, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	s.openLane([]byte("n"))
	const many = `for i = 1, 200 do redis.call("set", "{n}" .. ARGV[1] .. i, redis.call("get", KEYS[1]) or "") end return 1`
	const slow = `redis.call("set", KEYS[1], "x") return #redis.call("keys", "*")`
	var all sync.WaitGroup
	for i := range 8 {
		c, name := dial(t, addr), string(rune('a'+i))
		all.Go(func() { c.wantEval(":1", many, "1", "n", name) })
	}
	all.Wait()
	c := dial(t, addr)
	c.want("DBSIZE", ":1600")
	c.wantEval(":1600", slow, "1", "n")
	c.want("GET n", "x")
}

// TestACommandThatFailsLeavesNothingInASharedTransaction, while the others' effects stay.
func TestACommandThatFailsLeavesNothingInASharedTransaction(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l, carryOut := newLane(t, time.Second)
		go carryOut(write) // the next two wait for it
		synctest.Wait()
		go carryOut(func(t *attempt, _ *wire.Reply) error {
			return errors.Join(t.put([]byte("left over"), op.Record{}), wire.ErrNotInteger)
		})
		synctest.Wait()
		go carryOut(write)
		time.Sleep(3 * time.Second)
		if last := l.conn.server.cfg.Node.(*turnNode).last.Load(); len(last.Then) != 1 || string(op.Keys(last.Then[0])[0]) != "k" {
			t.Errorf("the transaction does %+v, want the second command's write alone", last.Then)
		}
	})
}

// turnNode is a node whose transactions take long.
type turnNode struct {
	standIn
	delay time.Duration
	txns  atomic.Int64
	last  atomic.Pointer[op.Txn]
}

func (n *turnNode) Answer(req op.Request, reply op.Replier) {
	txn, ok := req.Op.(op.Txn)
	if !ok {
		reply.Reply(op.Result{})
		return
	}
	n.txns.Add(1)
	n.last.Store(&txn)
	time.AfterFunc(n.delay, func() { reply.Reply(op.Result{}) })
}

// newLane returns the lane at a key of a node whose transactions take as long as delay, and what
// carries a command out in it.
func newLane(t *testing.T, delay time.Duration) (l *lane, carryOut func(body func(*attempt, *wire.Reply) error) *turn) {
	pipes := newPipes()
	node := &turnNode{delay: delay}
	s, err := NewServer(ServerConfig{Listener: pipes, Cluster: within(t, node), Node: node, CommandTimeout: 4 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	l = s.openLane([]byte("k"))
	return l, func(body func(*attempt, *wire.Reply) error) *turn {
		c := s.newHelper(access.System)
		ctx, cancel := context.WithTimeout(s.ctx, s.cfg.CommandTimeout)
		defer cancel()
		x := newTurn(ctx, c, new(wire.Reply), work{body: body})
		l.carryOut(ctx, x)
		return x
	}
}

func write(t *attempt, _ *wire.Reply) error { return t.put([]byte("k"), op.Record{}) }

// TestNobodyWaitsInALaneForLong: neither for a transaction without an answer nor for a command
// without end.
func TestNobodyWaitsInALaneForLong(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		start := time.Now()
		_, carryOut := newLane(t, time.Hour)
		var first, second *turn
		go func() { first = carryOut(write) }()
		synctest.Wait()
		time.Sleep(time.Second)
		go func() { second = carryOut(write) }()
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if first == nil || first.err == nil || !strings.HasPrefix(first.err.Error(), "UNKNOWN") {
			t.Errorf("the first has %+v, want an unknown outcome", first)
		}
		if second == nil || second.err == nil || time.Since(start) > 15*time.Second {
			t.Errorf("the second has %+v, want an error", second)
		}
	})
	bubble.Test(t, func(t *testing.T) {
		_, carryOut := newLane(t, time.Millisecond)
		endless := make(chan *turn, 1)
		go func() { endless <- carryOut(func(t *attempt, _ *wire.Reply) error { <-t.ctx.Done(); return nil }) }()
		synctest.Wait()
		start := time.Now()
		if x := carryOut(write); x.err != nil || x.alone || time.Since(start) > 2*turnTime {
			t.Errorf("after %v: %v, alone %v; want it done after %v", time.Since(start), x.err, x.alone, turnTime)
		}
		if x := <-endless; !x.alone {
			t.Error("the endless one is done, want it to be tried alone")
		}
	})
}

// TestWhoHasLeftIsNotCarriedOut: it has left while it waited.
func TestWhoHasLeftIsNotCarriedOut(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l, carryOut := newLane(t, time.Second)
		go carryOut(write)
		synctest.Wait()
		ctx, leave := context.WithTimeout(t.Context(), 4*time.Second)
		gone := newTurn(ctx, &conn{server: l.conn.server, session: newSession(l.conn.server.read, access.System), ctx: ctx}, new(wire.Reply),
			work{body: func(*attempt, *wire.Reply) error { t.Error("it was carried out"); return nil }})
		done := make(chan struct{})
		go func() { l.carryOut(ctx, gone); close(done) }()
		synctest.Wait()
		leave()
		<-done
		if !errors.Is(gone.err, errQueue) {
			t.Errorf("error %v, want %v", gone.err, errQueue)
		}
		if x := carryOut(write); x.err != nil {
			t.Errorf("the next one: %v", x.err)
		}
	})
}

// TestALongCommandHasATurnInTheEnd, although others change its key all the time, each much faster.
func TestALongCommandHasATurnInTheEnd(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		node := new(versionNode)
		s, err := NewServer(ServerConfig{Listener: newPipes(), Cluster: within(t, node), Node: node, CommandTimeout: 4 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { s.Close() })
		commands := []query{{command: &command{keys: oneKey}, args: [][]byte{[]byte("k")}}}
		change := func(takes time.Duration) error {
			c := &conn{server: s, session: newSession(s.read, access.System), ctx: s.ctx, look: time.NewTimer(time.Hour)}
			return c.transact(work{commands: commands, body: func(t *attempt, _ *wire.Reply) error {
				t.Lookup([]byte("k"))
				time.Sleep(takes)
				return t.put([]byte("k"), op.Record{})
			}}, nil, new(wire.Reply))
		}
		long := make(chan error, 1)
		go func() { long <- change(10 * turnTime) }()
		for {
			select {
			case err := <-long:
				if err != nil {
					t.Error(err)
				}
				return
			default:
				if err := change(time.Millisecond); err != nil {
					t.Errorf("a fast one: %v", err)
				}
			}
		}
	})
}

// versionNode is a node with one record.
type versionNode struct {
	standIn
	version atomic.Uint64
}

func (n *versionNode) Answer(req op.Request, reply op.Replier) {
	res := op.Result{Found: true, Version: n.version.Load()}
	if txn, ok := req.Op.(op.Txn); ok {
		if res.Unmet = txn.Compares[0].Cond.Version != res.Version; res.Unmet {
			res.Items = []op.Item{{Key: []byte("k"), Version: res.Version}}
		} else {
			n.version.Add(1)
		}
	}
	reply.Reply(res)
}
