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
	"github.com/ringraft/ringraft/shard"
)

// Many pipelines with a few writes each, at one node of six.

// nearCluster has round trips of 0.2 ms, and syncs of up to 0.8 ms.
type nearCluster struct {
	*scaleCluster
	load atomic.Int64 // that all nodes report, in percent
}

func newNearCluster(t *testing.T) *nearCluster {
	c := new(nearCluster)
	c.load.Store(100)
	c.scaleCluster = newTunedScaleCluster(t, 6, 6, func(cfg *shard.Config) {
		withRedisPorts(op.RedisHash)(cfg)
		cfg.ProcessorLoad = func() float64 { return float64(c.load.Load()) / 100 }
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
