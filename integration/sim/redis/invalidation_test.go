package redis

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// slowCleanup deletes 100 pages under a prefix lock. At level linearizable, each SCAN takes a round trip.
// Then it runs the command in its arguments.
const slowCleanup = `local n = 0
	for i = 1, 9000 do n = n + redis.call('del', 'page:' .. i) end
	for i = 1, ARGV[1] do redis.call('scan', 0, 'count', 1) end
	redis.call(unpack(ARGV, 2))
	return n`

// duringCleanup runs a scenario while a follower has the lock.
func duringCleanup(t *testing.T, seconds int, last string, scenario func(c *farCluster, node string, reply <-chan string)) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newFarCluster(t, 2)
		c.open()
		node := c.Without(c.master)[0]
		c.wantReply(c.master, `EVAL "for i = 1, 100 do redis.call('set', 'page:' .. i, 'old') redis.call('set', 'job:' .. i, '') end" 0`, "$-1\r\n")
		conn := c.fronts.dial(node)
		conn.MustReply(t, "READMODE", "linearizable")
		reply := c.beginCommand(conn, fmt.Sprintf(`EVAL "%s" 0 %d %s`, strings.Join(strings.Fields(slowCleanup), " "), seconds*50, last))
		time.Sleep(time.Second / 2)
		scenario(c, node, reply)
		c.NoLocks()
		c.CheckDigests()
	})
}

func (c *farCluster) wantPages(node string, n int) {
	c.T.Helper()
	c.wantReply(node, `EVAL "return #redis.call('keys', 'page:*')" 0`, fmt.Sprintf(":%d\r\n", n))
}

func TestSimAnInvalidationOutlastsItsLeaderAndHoldsUpOnlyItsPrefix(t *testing.T) {
	duringCleanup(t, 15, "PING", func(c *farCluster, node string, reply <-chan string) {
		c.wantReply(node, "SET job:1 new", "+OK\r\n")
		c.wantReply(node, "GET page:1", redisconn.Bulk("old"))
		c.Fabric.Isolate(c.master)
		if got := <-c.beginCommand(c.fronts.dial(node), "SET page:1 new"); !strings.HasPrefix(got, "-") && got != "" {
			c.T.Errorf("a write under the lock gets %q", got)
		}
		c.Fabric.HealAll()
		if got := <-reply; got != ":100\r\n" {
			c.T.Errorf("the script gets %q, want 100", got)
		}
		c.wantPages(node, 0)
	})
}

func TestSimAnInvalidationOutlastsItsClient(t *testing.T) {
	duringCleanup(t, 2, "EXISTS job:1", func(c *farCluster, node string, _ <-chan string) {
		c.wantReply(node, "CLIENT KILL TYPE normal", ":1\r\n")
		c.wantReply(c.master, "SET page:1 new", "+OK\r\n")
		c.wantPages(node, 1)
		c.wantReply(node, "GET page:1", redisconn.Bulk("new"))
	})
}

func TestSimAClientMayGiveUpBeforeTheFirstDelete(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newFarCluster(t, 2)
		c.open()
		node := c.Without(c.master)[0]
		c.wantReply(c.master, `EVAL "for i = 1, 66000 do redis.call('sadd', 'tag:all', 'page:' .. i) end" 0`, "$-1\r\n")
		for _, listing := range []string{"'smembers', 'tag:all'", "'sunion', 'tag:all', 'tag:none'", "'keys', 'page:*'"} {
			c.wantReply(c.master, `EVAL "for i = 1, 8200 do redis.call('set', 'page:' .. i, '') end" 0`, "$-1\r\n")
			conn := c.fronts.dial(node)
			conn.MustReply(t, "READMODE", "linearizable")
			id := conn.MustReply(t, "CLIENT", "ID").Number()
			c.beginCommand(conn, `EVAL "local names = redis.call(`+listing+`) for i = 1, 200 do redis.call('scan', 0, 'count', 1) end `+
				`for _, name in ipairs(names) do redis.call('del', name) end" 0`)
			time.Sleep(2 * time.Second)
			c.wantReply(node, fmt.Sprint("CLIENT KILL ID ", id), ":1\r\n")
			time.Sleep(10 * time.Second)
			c.wantPages(node, 0)
		}
	})
}

func TestSimAnAbandonedInvalidationOvertakesNoWrite(t *testing.T) {
	duringCleanup(t, 2, "DEL job:1", func(c *farCluster, node string, _ <-chan string) {
		c.wantReply(node, "CLIENT KILL TYPE normal", ":1\r\n")
		c.wantReply(c.master, "SET job:1 new", "+OK\r\n")
		time.Sleep(10 * time.Second)
		c.wantReply(node, "GET job:1", redisconn.Bulk("new"))
		c.wantPages(node, 100)
	})
}

func TestSimScriptKillEndsAnInvalidation(t *testing.T) {
	duringCleanup(t, 60, "PING", func(c *farCluster, node string, reply <-chan string) {
		c.wantReply(node, "SCRIPT KILL", "+OK\r\n")
		if got := <-reply; !strings.Contains(got, "SCRIPT KILL") {
			c.T.Errorf("the script gets %q", got)
		}
		c.wantReply(node, "DEL page:1", ":1\r\n")
		c.wantPages(node, 99)
	})
}

func TestSimTheLockOfALostNodeEnds(t *testing.T) {
	duringCleanup(t, 2, "PING", func(c *farCluster, node string, reply <-chan string) {
		c.Fabric.Isolate(node)
		time.Sleep(time.Second)
		c.wantReply(c.master, "SET page:0 new", "+OK\r\n")
		<-reply
		c.Fabric.HealAll()
		c.wantPages(c.master, 101)
	})
}

func TestSimAbsentNamesOfARemoteGroupCostFewCalls(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		const names = 50_000
		client := c.connect(c.entry)
		client.want("OK", "MSET {t}:7 v {t}:49000 v")
		cost := c.measure(func() {
			client.want("2", fmt.Sprintf(`EVAL "local n = 0 for i = 1, %d do n = n + redis.call('del', '{t}:' .. i) end return n" 0`, names))
		})
		if len(cost.calls) > names/50 {
			t.Errorf("got %d calls, want at most %d", len(cost.calls), names/50)
		}
		client.want("0", "EXISTS {t}:7 {t}:49000")
	})
}

// TestSimAScriptOfASilentNodeWaitsOnlyBriefly at the leader, which cannot know whether the client has given up.
func TestSimAScriptOfASilentNodeWaitsOnlyBriefly(t *testing.T) {
	inRemoteGroup(t, func(t *testing.T, c *scaleCluster) {
		leader := c.Leader(c.group.ID)
		m := c.ClusterMap()
		lock := txnop.LockPrefixes{Slots: []uint16{m.SlotOf([]byte(c.tag))}, ID: 1, Prefixes: [][]byte{[]byte(c.tag)}}
		c.At(leader, lock, op.Local)
		reply := c.beginCommand(c.fronts.dial(c.entry), `EVAL "redis.call('set', KEYS[1], 'old')" 1 `+c.tag)
		time.Sleep(100 * time.Millisecond)
		c.Fabric.Isolate(c.entry)
		time.Sleep(400 * time.Millisecond)
		lock.Release = true
		c.At(leader, lock, op.Local)
		<-reply
		c.connect(leader).want("nil", "GET {t}")
	})
}

func TestSimWritersGetTheirTurnBetweenInvalidations(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newFarCluster(t, 3)
		c.Fabric.SetDelay(farRoundTrip / 20)
		c.open()
		m := c.ClusterMap()
		var pages []string // one in each group
		for i := 0; len(pages) < len(m.Groups); i++ {
			if page := fmt.Sprint("page:new", i); m.GroupOf(m.SlotOf([]byte(page))) == m.Groups[len(pages)].ID {
				pages = append(pages, page)
			}
		}
		var cleanups atomic.Int64
		for _, node := range c.Without(c.master) {
			conn := c.fronts.dial(node)
			conn.MustReply(t, "READMODE", "linearizable")
			defer repeatUntilStopped(func() {
				c.pipeline(conn, `EVAL "`+strings.Join(strings.Fields(slowCleanup), " ")+`" 0 500 PING`)
				cleanups.Add(1)
			})()
		}
		writer := c.fronts.dial(c.master)
		for _, write := range []string{"SET " + pages[0] + " v", "MSETNX " + pages[0] + "{x} v", "MSET " + pages[1] + " v " + pages[2] + " v"} {
			for range 3 {
				time.Sleep(1700 * time.Millisecond)
				before := cleanups.Load()
				c.pipeline(writer, write)
				if waited := cleanups.Load() - before; waited > 2 {
					t.Errorf("%s has waited for %d invalidations", write, waited)
				}
			}
		}
		if cleanups.Load() < 9 {
			t.Errorf("only %d invalidations have had their turn", cleanups.Load())
		}
	})
}
