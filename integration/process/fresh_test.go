package process

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// TestEveryNodeShowsWhatWasAcknowledged does what web processes with a session library do at
// different nodes: each page is served by another one, and none names a read level. The Go
// client looks as well. Meanwhile nodes die, stand still and hand over.
func TestEveryNodeShowsWhatWasAcknowledged(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3)
	underFewFaults(c, logins(c))
}

func logins(c *livecluster.Cluster) feature {
	w := &webSessions{t: c.T, library: c.Client, thinking: c.Thinking, took: hdrhistogram.New(1, suite.Timeout.Microseconds(), 3)}
	if *suite.SoakFlag == 0 {
		w.thinking += 10 * time.Millisecond
	}
	f := feature{
		healed: func() { suite.Eventually(c.T, "a value is read at another node", w.started) },
		check: func() {
			c.T.Logf("%d times a value was set at one node and read at once at another; %d were old; median %d µs, p99 %d µs",
				w.took.TotalCount(), w.old, w.took.ValueAtQuantile(50), w.took.ValueAtQuantile(99))
		},
	}
	for user, node := range c.Nodes { // of two nodes each, so that some go on while a node stands still
		nodes := []*livecluster.Node{node, c.Nodes[(user+1)%len(c.Nodes)]}
		f.activities = append(f.activities, once(func(ctx context.Context) { w.browse(ctx, user, nodes) }))
	}
	return f
}

// webSessions are records of users who log in at one node, and out at another one.
type webSessions struct {
	t        *testing.T
	library  *client.Client
	thinking time.Duration // the longest pause between two visits

	mu   sync.Mutex
	took *hdrhistogram.Histogram // by reads right after a write, in µs
	old  int                     // of these reads
}

// browse is what a user does until ctx ends.
func (w *webSessions) browse(ctx context.Context, user int, nodes []*livecluster.Node) {
	web := &webClient{t: w.t, nodes: nodes, conns: make([]*redisconn.Conn, len(nodes))}
	defer web.close()
	lost := 0 // writes without an answer: they may still happen, so later ones have other keys
	for login := 0; ctx.Err() == nil && !w.t.Failed(); login++ {
		key := fmt.Sprintf("session:%d:%d:%d", user, lost, login%7)
		if !w.visit(ctx, web, login%len(nodes), key, fmt.Sprint("login ", login)) {
			lost++
		}
		_ = think(ctx, w.thinking)
	}
}

// visit logs in at a node, and out at another one. It returns false if a write has no answer.
func (w *webSessions) visit(ctx context.Context, web *webClient, here int, key, value string) bool {
	if web.ask(here, "SET", key, value, "EX", "3600") == "" {
		return false
	}
	next, got := web.askElsewhere(ctx, here, "GET", key)
	if got == "" {
		return true // the test is over
	}
	w.note(web.took, got == redisconn.Bulk(value))
	if got != redisconn.Bulk(value) {
		w.t.Errorf("%s is %q at the next node after %q", key, got, value)
	}
	if got, err := w.library.Get(ctx, key); errors.Is(err, client.ErrNotFound) || err == nil && string(got.Bytes) != value {
		w.t.Errorf("%s is %q to the Go client after %q, %v", key, got.Bytes, value, err)
	}
	switch web.ask(next, "DEL", key) {
	case "":
		return false
	case ":1\r\n":
	default:
		w.t.Errorf("%s was not there for DEL", key)
	}
	if _, got := web.askElsewhere(ctx, next, "MGET", key, key); got != "" && got != "*2\r\n$-1\r\n$-1\r\n" {
		w.t.Errorf("%s is %q at the next node after the end of the session", key, got)
	}
	if _, err := w.library.Get(ctx, key); err == nil {
		w.t.Errorf("%s is there for the Go client after the end of the session", key)
	}
	return true
}

func (w *webSessions) note(took time.Duration, latest bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	_ = w.took.RecordValue(took.Microseconds()) // nothing takes longer than patience
	if !latest {
		w.old++
	}
}

// started returns an error if nothing was read yet.
func (w *webSessions) started() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.took.TotalCount() == 0 {
		return errors.New("nothing was read")
	}
	return nil
}

// webClient has a connection to each node that it has asked.
type webClient struct {
	t     *testing.T
	nodes []*livecluster.Node
	conns []*redisconn.Conn // nil: not connected
	took  time.Duration     // by the last answer
}

// ask returns a node's answer, or "" if it has none for now.
func (c *webClient) ask(node int, args ...string) string {
	if c.conns[node] == nil {
		conn, err := c.nodes[node].DialRedis()
		if err != nil {
			return ""
		}
		c.conns[node] = &redisconn.Conn{Socket: conn, In: bufio.NewReader(conn)}
	}
	sent := time.Now()
	answer, err := c.conns[node].Do(args...)
	c.took = time.Since(sent)
	switch {
	case err != nil:
		c.conns[node].Socket.Close()
		c.conns[node] = nil
		return ""
	case turnedAway(answer), strings.HasPrefix(answer, "-UNKNOWN"), strings.HasPrefix(answer, "-LOADING"):
		return ""
	case answer[0] == '-':
		c.t.Errorf("%q: %q", args, answer)
	}
	return answer
}

// askElsewhere asks the other nodes until one has an answer, and returns which. The answer is "" if ctx ends before.
func (c *webClient) askElsewhere(ctx context.Context, here int, args ...string) (node int, answer string) {
	for turn := here + 1; ctx.Err() == nil; turn++ {
		if node = turn % len(c.nodes); node == here {
			_ = suite.Sleep(ctx, 10*time.Millisecond)
		} else if answer = c.ask(node, args...); answer != "" {
			return node, answer
		}
	}
	return node, ""
}

func (c *webClient) close() {
	for _, conn := range c.conns {
		if conn != nil {
			conn.Socket.Close()
		}
	}
}

// turnedAway reports whether an answer says that nothing happened, for now.
func turnedAway(answer string) bool {
	return strings.HasPrefix(answer, "-CLUSTERDOWN") || strings.HasPrefix(answer, "-TRYAGAIN")
}

// persist sends a command until it is not refused, and returns the answer.
func persist(t *testing.T, c *redisconn.Conn, args ...string) string {
	for {
		if answer, err := c.Do(args...); err != nil || !turnedAway(answer) {
			return answer
		}
		if suite.Sleep(t.Context(), time.Millisecond) != nil {
			return "the test is over"
		}
	}
}

// TestNoUpdateIsLostUnderALock: workers at three nodes count in one key under a lock, as lock
// libraries take it. When a third is done, one of the nodes is killed, and its worker goes on at
// another one.
func TestNoUpdateIsLostUnderALock(t *testing.T) {
	t.Parallel()
	const release = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0"
	c := livecluster.Start(t, 3)
	victim := c.Leader(1)
	survivors := c.Others(victim)
	const each = 30
	count := func(conn *redisconn.Conn, name string) {
		for persist(t, conn, "SET", "lock", name, "NX", "PX", "600000") != "+OK\r\n" {
			if suite.Sleep(t.Context(), time.Millisecond) != nil {
				return
			}
		}
		n, _ := strconv.Atoi(field(persist(t, conn, "GET", "counter")))
		if answer := persist(t, conn, "SET", "counter", strconv.Itoa(n+1)); answer != "+OK\r\n" {
			t.Errorf("%s: %q", name, answer)
		}
		if answer := persist(t, conn, "EVAL", release, "1", "lock", name); answer != ":1\r\n" {
			t.Errorf("%s gives the lock back: %q", name, answer)
		}
	}
	var workers sync.WaitGroup
	spare := redisconn.Dial(t, survivors[0].RESP)
	for i, node := range append(survivors, victim) {
		conn := redisconn.Dial(t, node.RESP)
		workers.Go(func() {
			for n := range each {
				if node == victim && n == each/3 {
					victim.Kill()
					conn = spare
				}
				count(conn, fmt.Sprint("worker ", i))
			}
		})
	}
	workers.Wait()
	if got := field(persist(t, redisconn.Dial(t, survivors[1].RESP), "GET", "counter")); got != strconv.Itoa(3*each) {
		t.Errorf("the counter is %s after %d additions under a lock", got, 3*each)
	}
}

// field returns the bytes of a string, "" if there is none.
func field(answer string) string {
	_, text, _ := strings.Cut(answer, "\r\n")
	return strings.TrimSuffix(text, "\r\n")
}
