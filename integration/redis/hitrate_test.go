package redis

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cachetrace"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// lruCluster is a cache on three nodes. Its client sends each pipeline to the next node, so followers answer two of three reads.
type lruCluster struct {
	*livecluster.Cluster
	t     *testing.T
	conns []*redisconn.Conn
	turn  int
	value string

	reads, failAt int
}

const lruBytes = 8 << 20

func startLRU(t *testing.T, groups, capacity int) *lruCluster {
	c := &lruCluster{t: t, value: strings.Repeat("v", lruBytes/capacity-72)}
	c.Cluster = livecluster.New(t, 3, "--groups", fmt.Sprint(groups), "--maxmemory-policy", "allkeys-lru", "--maxmemory", fmt.Sprint(lruBytes))
	n := c.Nodes[0]
	n.HTTP = livecluster.FreeAddresses(t, 1)[0]
	n.Args = append(n.Args, "--http", n.HTTP)
	c.StartAll()
	c.dial(c.Nodes)
	return c
}

func (c *lruCluster) dial(nodes []*livecluster.Node) {
	c.conns = nil
	for _, n := range nodes {
		c.conns = append(c.conns, redisconn.Dial(c.t, n.RESP))
	}
}

func (c *lruCluster) each(format string, keys []int) (replies []string) {
	c.t.Helper()
	for part := range slices.Chunk(keys, 1000) {
		var commands []string
		for _, key := range part {
			commands = append(commands, fmt.Sprintf(format, fmt.Sprintf("%08d", key)))
		}
		replies = append(replies, pipelineOf(c.t, c.conns[c.turn%len(c.conns)], commands...)...)
	}
	if i := slices.IndexFunc(replies, func(reply string) bool { return reply[0] == '-' }); i >= 0 {
		c.t.Fatal(replies[i])
	}
	return replies
}

func (c *lruCluster) Set(keys []int) { c.each("SET %s "+c.value, keys) }

func (c *lruCluster) Get(keys []int) (hits []bool) {
	c.turn++
	for _, reply := range c.each("GET %s", keys) {
		hits = append(hits, reply != "$-1\r\n")
	}
	c.reads += len(keys)
	if c.reads == c.failAt {
		c.killLeader()
	}
	return hits
}

func (c *lruCluster) killLeader() {
	leader := c.Leader(1)
	leader.Kill()
	c.dial(c.Others(leader))
}

func keysFrom(from, to int) (keys []int) {
	for key := from; key < to; key++ {
		keys = append(keys, key)
	}
	return keys
}

func (c *lruCluster) evicted(keys []int) int {
	return strings.Count(strings.Join(c.each("EXISTS %s", keys), ""), ":0")
}

func TestTheHitRateIsThatOfAnExactLRU(t *testing.T) {
	t.Parallel()
	for _, setup := range []struct {
		pipeline, groups, capacity int
		usual                      []string // the other traces need -long
	}{
		{1000, 4, 12_000, []string{"zipf", "reads"}},
		{1000, 1, 12_000, []string{"scan", "shift"}},
		{1, 4, 1000, []string{"shift"}},
		{1, 1, 2000, nil},
	} {
		for _, trace := range cachetrace.All(1, setup.capacity, 10*setup.capacity) {
			t.Run(fmt.Sprintf("%s,pipeline=%d,groups=%d", trace.Name, setup.pipeline, setup.groups), func(t *testing.T) {
				if !slices.Contains(setup.usual, trace.Name) {
					suite.OnlyLong(t, "the trace runs in another set-up")
				}
				t.Parallel()
				c := startLRU(t, setup.groups, setup.capacity)
				c.failAt = 6 * setup.capacity
				got := trace.Replay(c, setup.pipeline)
				held, _ := redisconn.IntegerIn(c.conns[0].Must(t, "DBSIZE"))
				want := trace.Replay(cachetrace.ExactLRU(held), setup.pipeline)
				t.Logf("%.2f %% hits with %d keys, exact LRU %.2f %%", got, held, want)
				if got < want-0.5 || held < setup.capacity*9/10 {
					t.Errorf("want at most half a point less, with about %d keys", setup.capacity)
				}
			})
		}
	}
}

func TestHotKeysStayHot(t *testing.T) {
	t.Parallel()
	hot, cold := keysFrom(0, 3000), keysFrom(3000, 9000)
	for name, event := range map[string]func(c *lruCluster){
		"failover": func(c *lruCluster) {
			c.dial([]*livecluster.Node{c.Leader(1)})
			c.Get(hot)
			time.Sleep(3 * time.Second) // a crash loses the reads of its last moments
			c.killLeader()
		},
		"rolling restart": func(c *lruCluster) {
			c.Get(hot)
			for _, n := range c.Nodes {
				n.Stop()
				n.Start()
				c.WaitReady()
			}
			c.dial(c.Nodes)
		},
		"other protocols, an export and a backup": func(c *lruCluster) {
			for _, key := range hot[:100] {
				livecluster.RequestHTTP(c.t, c.Nodes[0].HTTP, http.MethodGet, fmt.Sprintf("/%08d", key), "")
			}
			for _, key := range hot[100:] {
				c.Want(fmt.Sprintf("%08d", key), c.value)
			}
			c.CommandLine().Want(nil, "export")
			c.CommandLine().Want(nil, "snapshot", "save", filepath.Join(c.t.TempDir(), "backup"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startLRU(t, 1, 10_000)
			c.Set(hot)
			c.each("HSET %s field value", cold[:100])
			c.Set(cold[100:])
			event(c)
			c.Set(keysFrom(9000, 14_000))
			if lost, unused := c.evicted(hot), c.evicted(cold[:3000]); lost > 0 || unused < 3000 {
				t.Errorf("%d hot keys are evicted, and %d of the 3000 coldest", lost, unused)
			}
		})
	}
}
