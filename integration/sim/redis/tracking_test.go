package redis

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// cachingClient keeps what it has read from a node until it is told to drop it, as Redis clients with a cache do.
type cachingClient struct {
	conn    *redisconn.Conn
	answers chan string
	ended   chan struct{}

	mu     sync.Mutex
	asked  []string // the keys of the GETs without an answer, "" for other commands
	values map[string]string
}

// newCachingClient returns nil if the node does not answer.
func newCachingClient(l *simcluster.Front) *cachingClient {
	c := &cachingClient{conn: l.Dial(), answers: make(chan string, 1), ended: make(chan struct{}), values: map[string]string{}}
	if c.conn == nil {
		return nil
	}
	go c.receive()
	for _, line := range []string{"HELLO 3", "CLIENT TRACKING ON"} {
		if _, ok := c.do("", strings.Fields(line)...); !ok {
			return nil
		}
	}
	return c
}

// gone reports whether the connection has ended. What the client has kept is of no use then.
func (c *cachingClient) gone() bool {
	select {
	case <-c.ended:
		return true
	default:
		return false
	}
}

// receive takes answers and messages in their order.
func (c *cachingClient) receive() {
	defer close(c.ended)
	for {
		text, err := c.conn.Read()
		if err != nil {
			return
		}
		c.mu.Lock()
		lines := strings.Split(text, "\r\n")
		switch {
		case text[0] != '>':
			if key := c.asked[0]; key != "" && text[0] == '$' {
				c.values[key] = lines[1]
			}
			c.asked = c.asked[1:]
			c.answers <- text
		case lines[3] == "_":
			clear(c.values)
		default:
			for i := 5; i < len(lines); i += 2 { // behind the heads of the message, of its list, and of the key
				delete(c.values, lines[i])
			}
		}
		c.mu.Unlock()
	}
}

func (c *cachingClient) do(key string, args ...string) (answer string, ok bool) {
	c.mu.Lock()
	c.asked = append(c.asked, key)
	c.mu.Unlock()
	if err := c.conn.Send(args...); err != nil {
		return "", false
	}
	select {
	case answer = <-c.answers:
		return answer, true
	case <-c.ended:
		return "", false
	}
}

// get returns the value at a key, and whether the client had it already. n is -1 without an answer.
func (c *cachingClient) get(key string) (n int, had bool) {
	c.mu.Lock()
	value, had := c.values[key]
	c.mu.Unlock()
	if !had {
		answer, _ := c.do(key, "GET", key)
		if !strings.HasPrefix(answer, "$") {
			return -1, false
		}
		value = strings.Split(answer, "\r\n")[1]
	}
	n, _ = strconv.Atoi(value) // a node has sent what was written
	return n, had
}

// staleness is what docs/reference/redis-commands.md promises: so long after a change was acknowledged, no client uses the old value.
const staleness = 5 * time.Second

// TestSimClientsWithACacheUseNoOldValue, while nodes are cut off, die and come back, and groups are divided.
func TestSimClientsWithACacheUseNoOldValue(t *testing.T) {
	for seed := range uint64(suite.OrLong(2, 20)) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) { cacheWhileNodesFail(t, c, seed) })
		})
	}
}

// growing are keys whose values only grow.
type growing struct {
	mu    sync.Mutex
	acked map[string][]growth // by key, ascending
}

// growth is a value that was acknowledged at a time.
type growth struct {
	n  int
	at time.Time
}

// write writes at any node until the end.
func (g *growing) write(c *simcluster.Cluster, random *rand.Rand, end time.Time) {
	for time.Now().Before(end) {
		n, key := int(time.Now().UnixMilli()), fmt.Sprintf("k%d", random.IntN(10))
		if c.WriteAnywhere(random, key, n) {
			g.mu.Lock()
			g.acked[key] = append(g.acked[key], growth{n, time.Now()})
			g.mu.Unlock()
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// missed returns a value that whoever has n at the key should have seen by then, or 0.
func (g *growing) missed(key string, n int, by time.Time) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, w := range g.acked[key] {
		if w.at.Before(by) && w.n > n {
			return w.n
		}
	}
	return 0
}

func cacheWhileNodesFail(t *testing.T, c *simcluster.Cluster, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 2))
	fronts, clients, down := map[string]*simcluster.Front{}, map[string]*cachingClient{}, ""
	written := growing{acked: map[string][]growth{}}
	var hits, reads atomic.Int64
	for range 12 {
		var users sync.WaitGroup
		end, writer := time.Now().Add(3*time.Second), rand.New(rand.NewPCG(seed, random.Uint64()))
		users.Go(func() { written.write(c, writer, end) })
		for _, m := range c.Init {
			if c.Nodes[m.ID].Node == nil {
				continue
			}
			if c.Nodes[m.ID].Ending == nil {
				fronts[m.ID] = c.ServeRedis(m.ID)
			}
			if clients[m.ID] == nil || clients[m.ID].gone() {
				clients[m.ID] = newCachingClient(fronts[m.ID])
			}
			cl, reader := clients[m.ID], rand.New(rand.NewPCG(seed, random.Uint64()))
			users.Go(func() {
				for time.Now().Before(end) && !cl.gone() {
					key, begun := fmt.Sprintf("k%d", reader.IntN(10)), time.Now()
					n, had := cl.get(key)
					if had {
						hits.Add(1)
						begun = begun.Add(-staleness)
					}
					if newer := written.missed(key, n, begun); newer > 0 && n >= 0 {
						t.Errorf("%s at %s is %d, from the cache: %v; the client should have seen %d", key, m.ID, n, had, newer)
					}
					reads.Add(1)
					time.Sleep(5 * time.Millisecond)
				}
			})
		}
		time.Sleep(time.Second)
		down = c.NextFault(random, down)
		users.Wait()
	}
	for _, cl := range clients {
		cl.conn.Socket.Close()
		<-cl.ended
	}
	if hits.Load() < reads.Load()/4 {
		t.Errorf("only %d of %d reads came from a cache", hits.Load(), reads.Load())
	}
	t.Logf("%d of %d reads came from a cache", hits.Load(), reads.Load())
}

func TestSimClientsWithACacheForgetAtAReset(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewCache(t, 3, 0, 1)
		client := newCachingClient(c.ServeRedis("n3"))
		client.do("", "SET", "key", "7")
		client.get("key")
		if n, had := client.get("key"); n != 7 || !had {
			t.Fatalf("the client has %d, from its cache: %t", n, had)
		}
		c.CutPower("n1", "n2")
		c.Restart("n1")
		c.Restart("n2")
		c.WaitReady()
		time.Sleep(staleness)
		if n, had := client.get("key"); had && !client.gone() {
			t.Errorf("the client still has %d", n)
		}
	})
}
