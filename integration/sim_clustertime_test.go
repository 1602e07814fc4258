package integration

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/shard/storage"
)

// In these simulations, machines have wrong system clocks. Fake time is the truth.

const simYear = 365 * 24 * time.Hour

// leaseCluster has a key with a lease of half an hour in each group.
type leaseCluster struct {
	*simCluster
	ends time.Time
}

func simulateClocks(t *testing.T, nodes int, scenario func(*testing.T, leaseCluster)) {
	inFakeTime(t, func(t *testing.T) {
		c := leaseCluster{simCluster: newSimCluster(t, nodes, 2)}
		c.ends = time.Now().Add(30 * time.Minute)
		for _, g := range c.clusterMap().Groups {
			c.do(op.Set{Key: keyOf(c.clusterMap(), g.ID), Value: []byte("holder"), TTL: time.Until(c.ends).Milliseconds()}, op.Local)
		}
		scenario(t, c)
		c.checkDigests()
	})
}

func (c leaseCluster) setClocks(skews ...time.Duration) {
	for i, m := range c.init {
		c.nodes[m.ID].skew.Store(int64(skews[i%len(skews)]))
	}
}

// wantLeases checks at each running node that the keys have their remaining time, or up to longer more.
func (c leaseCluster) wantLeases(longer time.Duration) {
	c.t.Helper()
	m := c.clusterMap()
	for id, s := range c.nodes {
		if s.node == nil {
			continue
		}
		for _, g := range m.Groups {
			for _, level := range []op.Level{op.Linearizable, op.Fresh, op.Local} {
				res := c.through(id, op.Get{Key: keyOf(m, g.ID)}, level, 10*time.Second)
				if res.Err != nil {
					c.t.Fatalf("at %s, a %v read of the key of group %d fails: %v", id, level, g.ID, res.Err)
				}
				excess := time.Duration(res.TTL)*time.Millisecond - time.Until(c.ends)
				if !res.Found || excess < -50*time.Millisecond || excess > longer+50*time.Millisecond {
					c.t.Fatalf("at %s, the key of group %d is found: %t, and its lease is off by %v", id, g.ID, res.Found, excess)
				}
			}
		}
	}
}

func (c leaseCluster) wantWallTime(ahead time.Duration) {
	c.t.Helper()
	for id, s := range c.nodes {
		got := time.Until(time.UnixMilli(s.node.Now() + s.node.Map().WallOffset))
		if (got - ahead).Abs() > 50*time.Millisecond {
			c.t.Errorf("the wall time of %s is off by %v, want %v", id, got, ahead)
		}
	}
}

func (c leaseCluster) wantHealth(words string) {
	c.t.Helper()
	if got := shard.Diagnose(c.clusterMap(), c.statuses()).String(); !strings.Contains(got, words) {
		c.t.Errorf("the health is %q, want %q", got, words)
	}
}

func TestSimANodeWithAWrongClockDoesNotLead(t *testing.T) {
	t.Parallel()
	simulateClocks(t, 3, func(t *testing.T, c leaseCluster) {
		for words, skew := range map[string]time.Duration{"2 h ahead": 2 * time.Hour, "5 min behind": -5 * time.Minute} {
			bad := c.leader(1)
			c.nodes[bad].skew.Store(int64(skew))
			c.do(op.Set{Key: []byte("stamped meanwhile")}, op.Local)
			for _, restart := range []func(){func() {}, c.restartAll} {
				restart()
				time.Sleep(5 * time.Second)
				c.wantLeases(0)
				c.wantWallTime(0)
				c.wantHealth("degraded: the clock of " + bad + " is " + words)
				if res := c.at(c.leader(1), op.Transfer{Group: 1, To: bad}, op.Local); res.Err == nil || len(c.groupsLedBy(bad)) > 0 {
					t.Errorf("a transfer to %s gets %v, and it leads %v", bad, res.Err, c.groupsLedBy(bad))
				}
			}
			c.setClocks(0)
			time.Sleep(5 * time.Second)
			c.wantHealth("healthy")
		}
	})
}

// Only the node with the wrong clock has the last entry, so it must lead. With the third node down, nobody knows whose clock is right.
func TestSimAWrongClockStampsNoEntry(t *testing.T) {
	t.Parallel()
	simulateClocks(t, 3, func(t *testing.T, c leaseCluster) {
		c.halt("n2")
		for _, g := range c.clusterMap().Groups {
			c.doAmong(c.without("n2"), op.Set{Key: keyOf(c.clusterMap(), g.ID), KeepTTL: true}, op.Local)
		}
		c.halt("n1")
		c.halt("n3")
		c.setClocks(simYear, 0, 0)
		c.restart("n1")
		c.restart("n2")
		time.Sleep(10 * time.Second)
		c.wantLeases(time.Second)
		c.restart("n3")
		time.Sleep(5 * time.Second)
		c.wantLeases(time.Second)
	})
}

func TestSimAStepOfMostClocksEndsNoLease(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		simulateClocks(t, nodes, func(t *testing.T, c leaseCluster) {
			for _, step := range []time.Duration{time.Hour, -simYear} {
				c.setClocks(step, step, 0)
				time.Sleep(18 * time.Second)
				c.wantWallTime(step)
				c.wantLeases(0)
				c.restartAll()
				c.wantLeases(0)
				time.Sleep(time.Second) // a follower may get the cluster time after its leader
				c.wantWallTime(step)
			}
			time.Sleep(5 * time.Second) // the meta group replays its log
			events := slices.DeleteFunc(c.historyAt("n1", 0), func(e placement.Event) bool { return e.Kind != placement.ClockStepped })
			if len(events) != 2 || events[0].Value != "1h0m0s" || events[1].Time > events[0].Time {
				t.Errorf("the events are %+v, want both steps, each at its wall time", events)
			}
		})
	}
}

// Without a leader, the replicas of n1 cannot replay the entries that have the offset.
func TestSimAnEarlierStepDelaysNoStart(t *testing.T) {
	t.Parallel()
	simulateClocks(t, 3, func(t *testing.T, c leaseCluster) {
		c.setClocks(time.Hour)
		time.Sleep(18 * time.Second)
		c.stop()
		c.restart("n1")
		time.Sleep(time.Second)
		if err := c.nodes["n1"].node.Starting(); err != nil {
			t.Errorf("n1 refuses requests: %v", err)
		}
		c.restartAll()
		c.wantLeases(0)
	})
}

// The restarted node gets entries, but no answer to its questions for the time. Its estimate lacks the time that it was down.
func TestSimAFollowerWithoutTheClusterTimeStretchesNoLease(t *testing.T) {
	t.Parallel()
	simulateClocks(t, 3, func(t *testing.T, c leaseCluster) {
		const callTime = 37 // see shard/rpc.go
		c.halt("n3")
		time.Sleep(3 * time.Minute)
		c.lag.Store(new(func(request []byte) {
			if request[0] == callTime {
				time.Sleep(2 * time.Second)
			}
		}))
		c.restart("n3")
		time.Sleep(3 * time.Second)
		c.wantLeases(0)
		c.lag.Store(nil)
		time.Sleep(3 * time.Second)
	})
}

// maplessStore is a data directory from which the file cluster-map was deleted.
type maplessStore struct{ *storage.Memory }

func (maplessStore) LoadMap() ([]byte, error) { return nil, nil }

func TestSimAStartWithoutTheMapAfterAStepEndsNoLease(t *testing.T) {
	t.Parallel()
	simulateClocks(t, 1, func(t *testing.T, c leaseCluster) {
		c.setClocks(simYear)
		time.Sleep(18 * time.Second)
		c.nodes["n1"].wrap = func(s shard.Store) shard.Store { return maplessStore{s.(*storage.Memory)} }
		c.restartAll()
		time.Sleep(time.Second)
		c.wantLeases(time.Minute)
		c.wantWallTime(simYear)
	})
}

func TestSimARestartWithCorrectedClocksKeepsRemainingTimes(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		simulateClocks(t, nodes, func(t *testing.T, c leaseCluster) {
			time.Sleep(20 * time.Second)
			c.do(op.Set{Key: []byte("after the saved time")}, op.Local)
			c.setClocks(-simYear)
			stopped := time.Now()
			c.restartAll()
			outage := time.Since(stopped) // no clock tells the nodes how long it was
			time.Sleep(time.Second)
			c.wantWallTime(-simYear)
			c.wantLeases(outage)
			c.wantHealth("healthy")
		})
	}
}

func TestSimClocksThatAllDifferStopNothing(t *testing.T) {
	t.Parallel()
	simulateClocks(t, 3, func(t *testing.T, c leaseCluster) {
		c.setClocks(time.Hour, 2*time.Hour, 4*time.Hour)
		time.Sleep(20 * time.Second)
		c.wantWallTime(0)
		c.wantLeases(0)
		c.wantHealth("the clock of n3 is 3 h ahead of that of n1, and no majority agrees")
		c.restartAll()
		c.wantLeases(time.Minute)
	})
}

// stepSystemClocks makes one machine's clock wrong, or sets all clocks back.
func (n *simNemesis) stepSystemClocks() {
	by := []time.Duration{10 * time.Second, 2 * time.Hour, simYear}[n.random.IntN(3)]
	n.setSystemClocks(0)
	switch n.random.IntN(3) {
	case 0:
		n.cluster.nodes[n.any()].skew.Store(int64(by))
	case 1:
		n.cluster.nodes[n.any()].skew.Store(int64(-by))
	default:
		n.setSystemClocks(-by)
	}
}

func (n *simNemesis) setSystemClocks(skew time.Duration) {
	for _, s := range n.cluster.nodes {
		s.skew.Store(int64(skew))
	}
}
