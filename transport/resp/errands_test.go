package resp

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// ledNode is a node of a cluster that another one leads. Both have the same records.
type ledNode struct {
	*testNode
	tell func(message []byte) ([]byte, error)
}

func (n *ledNode) Leader(uint16) (string, context.Context)     { return "leader", context.Background() }
func (n *ledNode) OnTold(func(string, []byte) ([]byte, error)) {}
func (n *ledNode) Tell(_ context.Context, _ string, message []byte) ([]byte, error) {
	return n.tell(message)
}

// TestAnErrandIsDoneOnce, whatever gets lost between the nodes.
func TestAnErrandIsDoneOnce(t *testing.T) {
	t.Parallel()
	lost := errors.New("lost")
	node := newTestNode(t)
	leader, _ := startServer(t, ServerConfig{Node: node})
	var late []byte
	for name, tell := range map[string]func(message []byte) ([]byte, error){
		"all arrives":                 func(message []byte) ([]byte, error) { return leader.told("n1", message) },
		"the answer is lost":          func(message []byte) ([]byte, error) { _, _ = leader.told("n1", message); return nil, lost },
		"the errand is lost":          func([]byte) ([]byte, error) { return nil, lost },
		"the errand arrives too late": func(message []byte) ([]byte, error) { late = message; return nil, lost },
	} {
		told := 0
		s, addr := startServer(t, ServerConfig{Node: &ledNode{node, func(message []byte) ([]byte, error) { told++; return tell(message) }}})
		c := dial(t, addr)
		c.do("DEL n")
		s.openLane([]byte("n"))
		c.send("EVAL return(redis.call('INCR',KEYS[1])) 1 n", "EVAL error() 1 n", "EVAL return(redis.call('INCR',KEYS[1])) 1 n") // a batch
		if a, b, c := c.read(), c.read(), c.read(); a != ":1" || !strings.HasPrefix(b, "-ERR") || c != ":2" {
			t.Errorf("%s: answers %q, %q and %q, want :1, an error and :2", name, a, b, c)
		}
		if late != nil {
			if answer, err := leader.told("n1", late); err != nil {
				t.Errorf("%s: %q, %v", name, answer, err)
			}
		}
		if c.want("GET n", "2"); told == 0 {
			t.Errorf("%s: the commands were not sent", name)
		}
	}
}

// TestAnErrandBringsWhatTheLeaderLacks: a script that a client has loaded at another node, and the receipt after FLUSHALL.
func TestAnErrandBringsWhatTheLeaderLacks(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	leader, _ := startServer(t, ServerConfig{Node: node})
	told := 0
	s, addr := startServer(t, ServerConfig{Node: &ledNode{node, func(message []byte) ([]byte, error) { told++; return leader.told("n1", message) }}})
	s.openLane([]byte("n"))
	c := dial(t, addr)
	sha := c.eval("SCRIPT", "LOAD", increment)
	for _, want := range []string{":1", ":2"} {
		if got := c.eval("EVALSHA", sha, "1", "n"); got != want {
			t.Errorf("the answer is %q, want %q", got, want)
		}
	}
	if told != 3 {
		t.Errorf("%d messages, want two for the first script and one for the second", told)
	}
	if res := node.Do(op.Request{Op: op.Delete{Key: receiptKey(op.SlotOf([]byte("n")), "n1")}}); res.Err != nil {
		t.Fatal(res.Err)
	}
	if got := c.eval("EVALSHA", sha, "1", "n"); got != ":3" {
		t.Errorf("without a receipt, the answer is %q, want 3", got)
	}
	if s.openLane([]byte("n")).errands.receipt != 0 {
		t.Error("the next errand would name the receipt that is gone")
	}
}

// TestScriptsOfClientsWithACacheStayAtTheirNode: only that node can tell them when a key changes that a script has read.
func TestScriptsOfClientsWithACacheStayAtTheirNode(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	leader, _ := startServer(t, ServerConfig{Node: node})
	s, addr := startServer(t, ServerConfig{Node: &ledNode{node, func(message []byte) ([]byte, error) {
		t.Error("the script was sent to the leader")
		return leader.told("n1", message)
	}}})
	c := tracker(t, addr, "")
	s.openLane([]byte("n"))
	if c.do("EVAL return(redis.call('GET',KEYS[1])) 1 n"); t.Failed() {
		return
	}
	dial(t, addr).do("SET n 1")
	if got := c.read(); !strings.Contains(got, "invalidate") {
		t.Errorf("got %q, want an invalidation", got)
	}
}

// TestALateErrandIsNotDoneWithTheNextOne of the same node, which names the present version of the receipt.
func TestALateErrandIsNotDoneWithTheNextOne(t *testing.T) {
	t.Parallel()
	s, _ := startServer(t, ServerConfig{Node: newTestNode(t)})
	c := s.newHelper(access.System)
	var turns []*turn
	for _, version := range []uint64{1, 2} {
		own := &ownErrand{key: receiptKey(0, "n1"), version: version}
		turns = append(turns, &turn{conn: c, deadline: time.Now().Add(time.Hour), reply: new(wire.Reply), work: work{body: own.run}, errand: own})
	}
	a := c.newAttempt(t.Context(), true, new(budget.Part))
	done := a.runAll(turns)
	if txn, _ := a.txn(nil); len(done) != 1 || txn.Compares[0].Cond.Version != 1 {
		t.Errorf("%d errands depend on version %d, want 1 on version 1", len(done), txn.Compares[0].Cond.Version)
	}
}
