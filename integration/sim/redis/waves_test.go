package redis

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/redisload"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/shard"
)

// Many pipelines with a few writes each, at one node of six.

// nearCluster has round trips of 0.2 ms, and syncs of up to 0.8 ms.
type nearCluster struct {
	*scaleCluster
	load atomic.Int64 // that all nodes report, in percent
}

func newNearCluster(t *testing.T, tunes ...func(*shard.Config)) *nearCluster {
	c := new(nearCluster)
	c.load.Store(100)
	c.scaleCluster = newTunedScaleCluster(t, 6, 6, func(cfg *shard.Config) {
		withRedisPorts(op.RedisHash)(cfg)
		cfg.ProcessorLoad = func() float64 { return float64(c.load.Load()) / 100 }
		for _, tune := range tunes {
			tune(cfg)
		}
	})
	c.Fabric.SetDelay(100 * time.Microsecond)
	for _, node := range c.Nodes {
		node.Fault.Store(new(simcluster.SlowDisk(1, 800*time.Microsecond)))
	}
	return c
}

// mixedLoad sends pipelines of 16 commands for a while, of which a tenth write. It calls work before each one.
func (c *scaleCluster) mixedLoad(clients int, duration time.Duration, work func()) (pipelines int) {
	var done atomic.Int64
	var running sync.WaitGroup
	end := time.Now().Add(duration)
	for who := range clients {
		conn := c.dialLikeASocket()
		random := rand.New(rand.NewPCG(1, uint64(who)))
		running.Go(func() {
			defer conn.Socket.Close()
			for time.Now().Before(end) {
				commands := make([]string, 16)
				for i := range commands {
					commands[i] = fmt.Sprint("GET key:", random.IntN(100_000))
					if random.IntN(10) == 0 {
						commands[i] = fmt.Sprint("SET key:", random.IntN(100_000), " value")
					}
				}
				work()
				c.send(conn, strings.Join(commands, " ; "))
				done.Add(1)
			}
		})
	}
	running.Wait()
	return int(done.Load())
}

func think() { time.Sleep(100*time.Microsecond + rand.N(200*time.Microsecond)) }

func TestSimPipelinesShareTheirCommitsInWaves(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newNearCluster(t)
		entriesAt := func(percent int64) float64 {
			c.load.Store(percent)
			time.Sleep(2 * time.Second)
			c.mixedLoad(50, 30*time.Millisecond, think) // opens sessions, and gets leases
			var pipelines int
			cost := c.measure(func() { pipelines = c.mixedLoad(50, 100*time.Millisecond, think) })
			t.Logf("with a load of %d%%: %d pipelines and %d entries", percent, pipelines, cost.commits)
			return float64(cost.commits) / float64(pipelines)
		}
		if busy, idle := entriesAt(100), entriesAt(20); busy > 0.85*idle {
			t.Errorf("%.2f entries per pipeline at a busy node, and %.2f at one with spare processors", busy, idle)
		}
	})
}

// TestSimWavesKeepTheHighestRate of nodes with a processor each, even if a pipeline costs five times as much as an entry.
func TestSimWavesKeepTheHighestRate(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newNearCluster(t)
		entry := c.AddProcessors(20*time.Microsecond, 800*time.Microsecond)[c.entry]
		rateAt := func(percent int64) float64 {
			c.load.Store(percent)
			time.Sleep(2 * time.Second)
			c.mixedLoad(2, 30*time.Millisecond, think)
			begun := time.Now()
			pipelines := c.mixedLoad(400, 400*time.Millisecond, func() { entry.Work(100 * time.Microsecond) })
			return float64(pipelines) / time.Since(begun).Seconds()
		}
		with, without := rateAt(100), rateAt(20)
		t.Logf("%.0f pipelines per second in waves, and %.0f without", with, without)
		if with < 0.95*without {
			t.Error("the rate has fallen by more than a twentieth")
		}
	})
}

// TestSimWavesKeepTheOrder through a slow disk, a crash and a broken connection. WRITEORDER key shows that the readers would notice.
func TestSimWavesKeepTheOrder(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newNearCluster(t)
		leader := c.Leader(c.group.ID)
		readers := c.Without(leader)
		dialReader := func(random *rand.Rand) *redisconn.Conn { return c.fronts.dial(readers[random.IntN(len(readers))]) }
		begin := func(order string) (*redisload.Counters, func()) {
			load := redisload.NewCounters(t, order)
			return load, load.Begin(200*time.Microsecond, func(*rand.Rand) *redisconn.Conn {
				conn := c.dialLikeASocket()
				c.send(conn, "WRITEORDER "+order)
				return conn
			}, dialReader)
		}
		byKey, stop := begin("key")
		if !suite.ComesTrue(10*time.Second, func() bool { return byKey.Disorder.Load() > 0 }) {
			t.Error("WRITEORDER key has kept the order: the test has missed its subject")
		}
		stop()

		load, stop := begin("connection")
		defer stop()
		var buried func()
		for _, harm := range []func(){
			func() {},
			func() { c.Nodes[leader].Fault.Store(new(simcluster.SlowDisk(1, 40*time.Millisecond))) },
			func() { buried = c.Die(leader) },
			func() { c.Fabric.Reset(c.entry, c.Leader(c.group.ID)) },
		} {
			harm()
			before := load.Pipelines.Load()
			if !suite.ComesTrue(time.Minute, func() bool { return load.Pipelines.Load() > before+500 }) {
				t.Fatal("the pipelines do not get on")
			}
		}
		stop()
		c.Nodes[leader].Ending()
		buried()
		load.Check()
	})
}

// TestSimWavesServeATenantOfColdReplicas whose documents have a quota and compression, through the crash of a leader.
func TestSimWavesServeATenantOfColdReplicas(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newNearCluster(t, func(cfg *shard.Config) { cfg.MemoryCopies = 2 })
		c.AwaitRoles()
		c.serveUsers()
		c.Do(clusterop.SetRule{Rule: rule.Rule{Prefix: "app:doc:", MaxBytes: 1 << 20, Evict: "allkeys-lru", Compress: true}}, op.Local)
		admin := c.connect(c.entry)
		admin.want("OK", "ACL SETUSER root on >another-long-password ~* &* +@all")
		admin.want("OK", "AUTH root another-long-password ; ACL SETUSER app on >a-long-password ~app:* +@read +@write")
		time.Sleep(time.Second)
		dial := func(*rand.Rand) *redisconn.Conn {
			conn := c.dialLikeASocket()
			c.send(conn, "AUTH app a-long-password")
			return conn
		}
		leader := c.Leader(c.group.ID)
		readers := c.Without(leader)
		load := redisload.NewCounters(t, "app:count")
		stop := load.Begin(200*time.Microsecond, dial, func(random *rand.Rand) *redisconn.Conn {
			conn := c.fronts.dial(readers[random.IntN(len(readers))])
			c.send(conn, "AUTH app a-long-password")
			return conn
		})
		defer stop()
		tenant := dial(nil)
		defer tenant.Socket.Close()
		c.storeDocuments(tenant, 0)
		buried := c.Die(leader)
		before := load.Pipelines.Load()
		if !suite.ComesTrue(time.Minute, func() bool { return load.Pipelines.Load() > before+1000 }) {
			t.Fatal("the pipelines do not get on")
		}
		c.storeDocuments(tenant, 1)
		stop()
		c.Nodes[leader].Ending()
		buried()
		load.Check()
	})
}

// storeDocuments writes more than the tenant's quota with wide MSETs, and reads between them.
func (c *scaleCluster) storeDocuments(tenant *redisconn.Conn, round int) {
	c.T.Helper()
	const batches, wide = 20, 40
	document := func(i int) string { return strings.Repeat(fmt.Sprintf("field-%d-%d,", round, i), 200) }
	for batch := range batches {
		key := func(i int) string { return fmt.Sprintf("app:doc:{%d}:%d:%d", batch, round, i) }
		mset := "MSET"
		for i := range wide {
			mset += " " + key(i) + " " + document(i)
		}
		c.send(tenant, mset)
		replies := c.exchange(tenant, fmt.Sprintf("SET %s first ; MGET %[1]s %s ; SET %[1]s second ; GET other:key", key(0), key(wide-1)))
		got := replies[1].Items
		if len(got) != 2 || !strings.Contains(got[0].Text, "first") || !strings.Contains(got[1].Text, document(wide-1)) {
			c.T.Fatalf("MGET between two writes, in batch %d: %.100v", batch, replies[1])
		}
		if got := replies[3].Text; !strings.Contains(got, "NOPERM") {
			c.T.Fatalf("the key of another tenant: %q", got)
		}
	}
}
