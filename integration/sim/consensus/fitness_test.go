package consensus

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/health"
)

// newStandalone returns a cluster whose master leads both groups.
func newStandalone(t *testing.T, tune func(*shard.Config)) (c *simcluster.Cluster, master string) {
	c = simcluster.NewUnformed(t, 3, 2)
	c.Fabric.SetDelay(200 * time.Microsecond)
	c.Tune = func(cfg *shard.Config) {
		cfg.Standalone = true
		cfg.Redis = cfg.ID + ":6379"
		if tune != nil {
			tune(cfg)
		}
	}
	c.Form()
	time.Sleep(8 * time.Second)
	master = c.Leader(0)
	if c.LedBy(master) != 3 {
		t.Fatalf("the master %s leads %d groups, want all", master, c.LedBy(master))
	}
	return c, master
}

// counting adds to a counter at a node, and reads it at another. It fails the test if a write is lost, or a read is stale.
func counting(c *simcluster.Cluster, writer, reader string, padding int) (stop func()) {
	ctx, cancel := context.WithCancel(c.T.Context())
	var running sync.WaitGroup
	running.Go(func() {
		var acknowledged int64
		for tasks.Pause(ctx, 50*time.Millisecond) {
			_, _ = c.From(writer).Set(ctx, "padding", make([]byte, padding))
			n, err := c.From(writer).Add(ctx, "counter", 1)
			if err == nil && n <= acknowledged {
				c.T.Errorf("the counter is %d after %d", n, acknowledged)
			}
			acknowledged = max(acknowledged, n)
			var read int64
			res := c.At(reader, op.Get{Key: []byte("counter")}, op.Fresh)
			_, _ = fmt.Sscan(string(res.Value), &read)
			if res.Err == nil && read < acknowledged {
				c.T.Errorf("%s reads %d after %d", reader, read, acknowledged)
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func handovers(c *simcluster.Cluster, at string) (sentences []string) {
	for _, e := range c.HistoryAt(at, 0) {
		if e.Kind == placement.HandedOver {
			sentences = append(sentences, e.String())
		}
	}
	return sentences
}

func TestSimAHalfBrokenLeaderHandsOver(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		spoil   func(c *simcluster.Cluster, node string)
		padding int // bytes of each other write; 0: the cluster is idle
		why     string
		state   string
	}{
		"loss":         {func(c *simcluster.Cluster, node string) { c.Fabric.SetLoss(node, 0.05) }, 100, "its links lose", health.Degraded},
		"loss at rest": {func(c *simcluster.Cluster, node string) { c.Fabric.SetLoss(node, 0.08) }, 0, "its links lose", health.Degraded},
		"delay":        {func(c *simcluster.Cluster, node string) { c.Fabric.SetNodeDelay(node, 35*time.Millisecond) }, 100, "its links have become slow", health.Healthy},
		"narrow":       {func(c *simcluster.Cluster, node string) { c.Fabric.SetRate(node, 1<<20) }, 100 << 10, "its links are full", ""},
		"port":         {func(c *simcluster.Cluster, node string) { c.BlockPort(node+":6379", true) }, 100, "other nodes cannot reach its Redis port", health.Degraded},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				c, bad := newStandalone(t, nil)
				others := c.Without(bad)
				if test.padding > 0 {
					defer counting(c, others[0], others[1], test.padding)()
				}
				time.Sleep(2 * time.Second)
				test.spoil(c, bad)
				began := time.Now()
				if !suite.ComesTrue(15*time.Second, func() bool { return c.LedBy(bad) == 0 }) {
					t.Fatalf("%s still leads %d groups; it reports %+v", bad, c.LedBy(bad), c.StatusOf(bad).Links)
				}
				t.Logf("handed over after %v", time.Since(began))
				time.Sleep(5 * time.Second)
				terms := c.Terms(others[0])
				time.Sleep(20 * time.Second)
				if now := c.Terms(others[0]); !maps.Equal(now, terms) || c.LedBy(c.Leader(0)) != 3 {
					t.Errorf("the terms go on from %v to %v, and the master leads %d groups", terms, now, c.LedBy(c.Leader(0)))
				}
				if events := handovers(c, others[0]); len(events) != 1 || !strings.HasPrefix(events[0], bad+" has handed") || !strings.Contains(events[0], test.why) {
					t.Errorf("the events are %q, want one that says %q", events, test.why)
				}
				if h := c.Health(others[0]); test.state != "" && h.State() != test.state || !strings.Contains(fmt.Sprint(h, h.Notices), bad) {
					t.Errorf("%s, with the notices %q; want %s, and a word of %s", h, h.Notices, test.state, bad)
				}
			})
		})
	}
}

func TestSimNothingMovesWithoutAClearlyBetterNode(t *testing.T) {
	t.Parallel()
	everywhere := func(spoil func(c *simcluster.Cluster, node string)) func(*simcluster.Cluster, string) {
		return func(c *simcluster.Cluster, _ string) {
			for node := range c.Nodes {
				spoil(c, node)
			}
		}
	}
	for name, test := range map[string]struct {
		spoil   func(c *simcluster.Cluster, master string)
		padding int
	}{
		"all lose packets":      {everywhere(func(c *simcluster.Cluster, node string) { c.Fabric.SetLoss(node, 0.02) }), 100},
		"all are far apart":     {everywhere(func(c *simcluster.Cluster, node string) { c.Fabric.SetNodeDelay(node, 20*time.Millisecond) }), 100},
		"all lines are full":    {everywhere(func(c *simcluster.Cluster, node string) { c.Fabric.SetRate(node, 1<<20) }), 100 << 10},
		"all probes are barred": {everywhere(func(c *simcluster.Cluster, node string) { c.BlockPort(node+":6379", true) }), 100},
		"a follower is bad":     {func(c *simcluster.Cluster, master string) { c.Fabric.SetLoss(c.Without(master)[1], 0.05) }, 100},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				c, master := newStandalone(t, nil)
				defer counting(c, master, master, test.padding)()
				test.spoil(c, master)
				time.Sleep(time.Minute)
				if events := handovers(c, master); len(events) > 0 || c.StatusOf(master).Fitness.Fault != "" {
					t.Errorf("the events are %q, and the master has %+v", events, c.StatusOf(master).Fitness)
				}
			})
		})
	}
}

// The noise is jitter, a little loss, and now and then a spike of two seconds, mostly at the master.
func TestSimANoisyNetworkCausesNoHandover(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c, master := newStandalone(t, nil)
		defer counting(c, master, master, 100)()
		terms := c.Terms(master)
		random := rand.New(rand.NewPCG(1, 2))
		duration := 3 * time.Minute
		if *suite.LongFlag {
			duration = time.Hour
		}
		for round := range duration / (2 * time.Second) {
			for _, node := range c.Without("") {
				c.Fabric.SetNodeDelay(node, time.Duration(random.Int64N(int64(2*time.Millisecond))))
				c.Fabric.SetLoss(node, 0.003*random.Float64())
			}
			if round%10 == 5 {
				c.Fabric.SetNodeDelay(master, 40*time.Millisecond)
			}
			time.Sleep(2 * time.Second)
		}
		if now := c.Terms(master); !maps.Equal(now, terms) {
			t.Errorf("the terms went from %v to %v: %q", terms, now, handovers(c, master))
		}
	})
}

func TestSimAPortThatWasNeverReachedIsNotBlocked(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 1)
		c.Tune = func(cfg *shard.Config) { cfg.Redis = cfg.ID + ":6379" }
		c.BlockPort("n1:6379", true)
		c.Form()
		time.Sleep(20 * time.Second)
		if h := c.Health("n2"); h.State() != health.Healthy || c.StatusOf("n1").Fitness.Fault != "" {
			t.Errorf("%s, and n1 has %+v", h, c.StatusOf("n1").Fitness)
		}
	})
}

// On a very slow link, the probes of all ports time out.
func TestSimAPortIsNotBlockedIfNoProbeReachesItsNode(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c, master := newStandalone(t, nil)
		node, _ := c.ClusterMap().Node(master)
		c.BlockPort(master+":6379", true)
		c.BlockPort(node.Peer, true)
		time.Sleep(20 * time.Second)
		if fitness := c.StatusOf(master).Fitness; fitness.Fault != "" {
			t.Errorf("%s has %+v", master, fitness)
		}
		c.BlockPort(node.Peer, false)
		time.Sleep(10 * time.Second)
		if fitness := c.StatusOf(master).Fitness; !fitness.Has(clusterop.BlockedPort) {
			t.Errorf("%s has %+v, although probes reach its peer port", master, fitness)
		}
	})
}

func TestSimANodeThatKeepsFailingWaitsLongerEachTime(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(c *simcluster.Cluster, node string){
		"its link": func(c *simcluster.Cluster, node string) {
			c.Fabric.Isolate(node)
			time.Sleep(3 * time.Second)
			c.Fabric.HealAll()
		},
		"its process": func(c *simcluster.Cluster, node string) {
			c.Halt(node)
			time.Sleep(time.Second)
			c.Restart(node)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := newSettledCluster(t, 3, 1, 3)
				node := c.Leader(1)
				for i, want := range []time.Duration{0, 10 * time.Second, 20 * time.Second, 40 * time.Second} {
					fail(c, node)
					back := time.Now()
					if i == 3 {
						time.Sleep(5 * time.Second)
						if h := c.Health(node); h.State() != health.Healthy || !strings.Contains(fmt.Sprint(h.Notices), node+" keeps failing") {
							t.Errorf("%s, with the notices %q", h, h.Notices)
						}
					}
					suite.ComesTrue(time.Minute, func() bool { return c.Leader(1) == node })
					if waited := time.Since(back); waited < want || waited > want+5*time.Second {
						t.Errorf("after failure %d it leads again in %v, want %v", i+1, waited, want)
					}
					time.Sleep(time.Second)
				}
			})
		})
	}
}

func setPriority(c *simcluster.Cluster, node string, priority int64) {
	c.T.Helper()
	if res := c.Do(clusterop.SetPriority{Node: node, Priority: priority}, op.Local); res.Err != nil {
		c.T.Fatal(res.Err)
	}
}

func wantAllLedBy(c *simcluster.Cluster, node, why string) {
	c.T.Helper()
	if !suite.ComesTrue(15*time.Second, func() bool { return c.LedBy(node) == 3 }) {
		c.T.Fatalf("%s leads %d groups, want all, since %s", node, c.LedBy(node), why)
	}
}

func TestSimPrioritiesSayWhereLeadersBelong(t *testing.T) {
	t.Parallel()
	for _, standalone := range []bool{true, false} {
		t.Run(fmt.Sprint("standalone ", standalone), func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				c, _ := newStandalone(t, nil)
				c.Tune = func(cfg *shard.Config) { cfg.Standalone = standalone }
				c.RestartAll()
				setPriority(c, "n1", 0)
				setPriority(c, "n3", 10)
				wantAllLedBy(c, "n3", "its priority is the lowest")
				if res := c.At("n3", clusterop.Transfer{Group: 1, To: "n2"}, op.Local); !res.Err.Is(op.ErrRefused) || !strings.Contains(res.Err.Message, "its priority is 100") {
					t.Errorf("a transfer that would not last gets %v", res.Err)
				}

				c.Halt("n3")
				wantAllLedBy(c, "n2", "n1 has the priority 0")
				c.Restart("n3")
				wantAllLedBy(c, "n3", "it is back")

				c.Fabric.SetLoss("n3", 0.1)
				wantAllLedBy(c, "n2", "n3 loses packets")
				c.Fabric.SetLoss("n3", 0)
				for _, node := range []string{"n2", "n3"} {
					c.BlockPort(simcluster.Endpoint(node), true)
				}
				wantAllLedBy(c, "n1", "no other can serve")
			})
		})
	}
}

func TestSimADistantNodeLeadsOnlyByItsPriority(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 2)
		far := "n1"
		c.Fabric.SetNodeDelay(far, 35*time.Millisecond)
		c.Form()
		time.Sleep(20 * time.Second)
		h := c.Health("n2")
		if c.LedBy(far) != 0 || h.State() != health.Healthy || !strings.Contains(fmt.Sprint(h.Notices), "it is far away") {
			t.Errorf("%s leads %d groups; %s, with the notices %q", far, c.LedBy(far), h, h.Notices)
		}
		setPriority(c, far, 1)
		wantAllLedBy(c, far, "the operator says so")
		time.Sleep(time.Minute)
		if c.LedBy(far) != 3 {
			t.Errorf("%s keeps %d groups, want all", far, c.LedBy(far))
		}
	})
}
