package resp

import (
	"context"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// TestGetsAreLookedUpTogether, in their turn, with what the connection has seen for a bound.
func TestGetsAreLookedUpTogether(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	var keys []string
	var bounds []uint64
	node.look = func(a op.Lookup) bool {
		keys, bounds = append(keys, string(a.Key)), append(bounds, a.Bound)
		return string(a.Key) != "slow"
	}
	served := 0
	node.hold = func(req op.Request) bool {
		if _, gets := req.Op.(op.Get); gets {
			served++
		}
		return false
	}
	c := connect(t, node)
	c.want("READMODE session", "+OK")
	c.want("SET a 1", "+OK")
	c.want("MGET a b", "[1 nil]") // it waits until the write is over, also for this connection
	keys, bounds, served = nil, nil, 0
	c.send("GET a", "get b", "GET slow", "GET a", "STRLEN a", "GET nothing", "CLIENT REPLY SKIP", "GET a", "PING")
	for i, want := range []string{"1", "nil", "nil", "1", ":1", "nil", "+PONG"} {
		if got := c.read(); got != want {
			t.Errorf("answer %d: %q, want %q", i, got, want)
		}
	}
	if served != 2 {
		t.Errorf("%d GETs were served one by one, want that of the slow key and that without an answer", served)
	}
	if want := []string{"a", "b", "slow", "a", "nothing"}; !slices.Equal(slices.Compact(keys), want) {
		t.Errorf("looked up %q, want %q", keys, want)
	}
	if bounds[0] == 0 || bounds[len(bounds)-2] < bounds[0] { // the first GET may have seen a later entry
		t.Errorf("bounds %d: want at least the write's index for its key", bounds)
	}
}

// TestReadsOfElementsAreLookedUpTogether. Those that fail are served one by one.
func TestReadsOfElementsAreLookedUpTogether(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	var looked []string
	node.look = func(a op.Lookup) bool {
		name := "get"
		if a.Elements != nil {
			name = string(a.Elements.Name)
		}
		looked = append(looked, name+" "+string(a.Key))
		return true
	}
	c := connect(t, node)
	c.want("HSET h a 1 b 2", ":2")
	c.want("RPUSH l x y z", ":3")
	c.want("SET s 1", "+OK")
	c.want("MGET s", "[1]") // it waits until the writes are over, also for this connection
	looked = nil
	commands := []string{"HGET h a", "hget h c", "HGET l a", "LRANGE l 0 1", "LRANGE l 0 x", "LRANGE l 5 9", "GET s", "HLEN h", "HINCRBY h a 1", "HGET h a", "HGET h a 1"}
	c.send(commands...)
	wrong := "-WRONGTYPE Operation against a key holding the wrong kind of value"
	want := []string{"1", "nil", wrong, "[x y]", "-ERR value is not an integer or out of range", "[]", "1", ":2", ":2", "2", "-ERR wrong number of arguments for 'hget' command"}
	for i := range want {
		if got := c.read(); got != want[i] {
			t.Errorf("%s: %q, want %q", commands[i], got, want[i])
		}
	}
	if want := []string{"hget h", "hget h", "hget l"}; len(looked) < 3 || !slices.Equal(looked[:3], want) {
		t.Errorf("looked up %q, want %q first", looked, want)
	}
	for _, key := range []string{"lrange l", "get s", "hlen h"} {
		if !slices.Contains(looked, key) {
			t.Errorf("looked up %q, want %q among them", looked, key)
		}
	}
}

// TestNoLookupAtLevelBounded, or in a transaction.
func TestNoLookupAtLevelBounded(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	looked := 0
	node.look = func(op.Lookup) bool { looked++; return true }
	c := connect(t, node)
	c.want("READMODE bounded 2000", "+OK")
	c.want("GET a", "nil")
	c.want("READMODE session", "+OK")
	c.want("MULTI", "+OK")
	c.want("GET a", "+QUEUED")
	c.want("DISCARD", "+OK")
	if looked > 0 {
		t.Errorf("%d lookups, want none", looked)
	}
	c.want("GET a", "nil")
	if looked != 1 {
		t.Errorf("%d lookups, want one", looked)
	}
}

// TestLinearizableLookupsAreRefreshed: all that come together are refreshed once. Where the replicas
// here are behind, GETs are asked of the leader.
func TestLinearizableLookupsAreRefreshed(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	node.look = func(a op.Lookup) bool {
		if a.Now == 0 {
			t.Error("a lookup whose state may be old")
		}
		return true
	}
	var served []op.Level
	node.hold = func(req op.Request) bool {
		if _, gets := req.Op.(op.Get); gets {
			served = append(served, req.Level)
		}
		return false
	}
	c := connect(t, node)
	c.want("READMODE linearizable", "+OK")
	c.want("SET a 1", "+OK")
	c.want("MGET a b", "[1 nil]") // it waits until the write is over, also for this connection
	refreshed := node.refreshed.Load()
	c.send("GET a", "GET b", "GET a")
	for _, want := range []string{"1", "nil", "1"} {
		if got := c.read(); got != want {
			t.Errorf("answer %q, want %q", got, want)
		}
	}
	if n := node.refreshed.Load() - refreshed; n != 1 || len(served) > 0 {
		t.Errorf("refreshed %d times for 3 GETs that came together, and %d served one by one; want once and none", n, len(served))
	}
	node.late = true
	c.want("GET a", "1")
	c.want("GET a", "1")
	if n := node.refreshed.Load() - refreshed; n != 2 || !slices.Equal(served, []op.Level{op.Linearizable, op.Linearizable}) {
		t.Errorf("behind: refreshed %d times in all, served at %v; want no second try, and the latest", n, served)
	}
}

// lookNode answers lookups only.
type lookNode struct {
	standIn
	res op.Result
}

func (n *lookNode) Refresh(context.Context, []op.Lookup) bool { return true }

func (n *lookNode) LookUp(asked []op.Lookup, answer func(i int, res *op.Result) bool) int {
	for i := range asked {
		answer(i, &n.res)
	}
	return len(asked)
}

// asking returns a function that asks a server of its own for 16 keys and reads the answers.
func asking(t testing.TB, node Node) func() error {
	t.Helper()
	r := wire.Reply{Proto: 2}
	command.RenderValue(&r, op.Result{Found: true, Value: make([]byte, 128)})
	return exchanging(t, node, strings.Repeat(bulks("GET", "key:000000000042"), 16), 16*len(r.B))
}

// exchanging returns a function that sends commands to a server of its own, and reads so many bytes of
// answers.
func exchanging(t testing.TB, node Node, commands string, size int) func() error {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, err := NewServer(ServerConfig{Listener: l, Cluster: within(t, node), Node: node, Replicas: noReplicas{}})
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- s.Serve() }()
	t.Cleanup(func() { s.Close(); <-served })
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	sent, answers := []byte(commands), make([]byte, size)
	return func() error {
		if _, err := conn.Write(sent); err != nil {
			return err
		}
		_, err := io.ReadFull(conn, answers)
		return err
	}
}

func newLookNode() *lookNode {
	return &lookNode{res: op.Result{Found: true, Index: 9, Value: make([]byte, 128)}}
}
