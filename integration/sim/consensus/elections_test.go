package consensus

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/transport/peer"
)

// patient is a heartbeat timeout after which a test can tell an election that waited
// for it from one that did not.
const patient = 10 * time.Second

// atOnce bounds the election of a leader that waits for no timeout.
const atOnce = 100 * time.Millisecond

// leaseEnd bounds how long a new leader may have to wait for the read leases of the last one.
const leaseEnd = 125 * time.Millisecond

// newPatientCluster is a cluster in which heartbeats fail only after a long time.
func newPatientCluster(t *testing.T, nodes, groups, replicas int) *simcluster.Cluster {
	c := simcluster.NewUnformed(t, nodes, groups)
	c.Tune = func(cfg *shard.Config) { cfg.Replicas, cfg.Heartbeat = replicas, patient }
	c.Form()
	time.Sleep(time.Minute) // leaders are the preferred ones
	return c
}

// newSettledCluster is a cluster with the patience that nodes have by default.
func newSettledCluster(t *testing.T, nodes, groups, replicas int) *simcluster.Cluster {
	c := simcluster.NewUnformed(t, nodes, groups)
	c.Tune = func(cfg *shard.Config) { cfg.Replicas = replicas }
	c.Form()
	time.Sleep(time.Minute) // leaders are the preferred ones
	return c
}

// groupsLedBy returns the groups that a node leads, the meta group included.
func groupsLedBy(c *simcluster.Cluster, id string) []uint64 {
	var led []uint64
	for _, r := range c.StatusOf(id).Replicas {
		if r.Role == "leader" {
			led = append(led, r.Group)
		}
	}
	return led
}

// gapOf returns how long it takes until a group has a leader that takes writes.
func gapOf(c *simcluster.Cluster, group uint64, limit time.Duration) time.Duration {
	o := op.Op(op.Set{Key: workload.KeyOf(c.ClusterMap(), max(group, 1)), Value: []byte("v")})
	if group == 0 {
		o = clusterop.SetConfig{Name: "max-bytes", Value: "9MiB"}
	}
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		if _, err := c.Try(o, op.Local); err == nil || time.Since(began) > limit {
			return time.Since(began)
		}
	}
}

// linkFaults are what can be wrong between two nodes.
var linkFaults = map[string]func(f *peer.Fabric, a, b string){
	"reset":           func(f *peer.Fabric, a, b string) { f.Reset(a, b) },
	"one-way cut":     func(f *peer.Fabric, a, b string) { f.CutOneWay(a, b) },
	"cut":             func(f *peer.Fabric, a, b string) { f.Cut(a, b) },
	"cut and reset":   func(f *peer.Fabric, a, b string) { f.Cut(a, b); f.Reset(a, b) },
	"refused one way": func(f *peer.Fabric, a, b string) { f.Refuse(a, b); f.Reset(a, b) },
	"refused":         func(f *peer.Fabric, a, b string) { f.Refuse(a, b); f.Refuse(b, a); f.Reset(a, b) },
}

// flap has something fail so many times, for less than longest, and fails the test if any
// group's term has changed anywhere at the end.
func flap(c *simcluster.Cluster, fault string, times int, longest time.Duration, fail func(random *rand.Rand)) {
	c.T.Helper()
	before := map[string]map[uint64]uint64{}
	for _, m := range c.Init {
		before[m.ID] = c.Terms(m.ID)
	}
	random := rand.New(rand.NewPCG(uint64(len(c.Init)), 0))
	for range times {
		fail(random)
		time.Sleep(time.Duration(random.Int64N(int64(longest))))
		c.Fabric.HealAll()
		time.Sleep(time.Duration(random.IntN(2000)) * time.Millisecond)
	}
	time.Sleep(5 * time.Second)
	for _, m := range c.Init {
		if now := c.Terms(m.ID); !maps.Equal(now, before[m.ID]) {
			c.T.Errorf("%s, for up to %v: the terms on %s were %v, are %v", fault, longest, m.ID, before[m.ID], now)
		}
	}
}

// oneLink makes one link fail.
func oneLink(c *simcluster.Cluster, fault string) func(random *rand.Rand) {
	ends := len(c.Init)
	if strings.HasPrefix(fault, "refused") {
		ends = 2 // a node that two others find refused within a moment is gone to them
	}
	return func(random *rand.Rand) {
		order := random.Perm(ends)
		linkFaults[fault](c.Fabric, c.Init[order[0]].ID, c.Init[order[1]].ID)
	}
}

// linksOfALeader makes so many links of a group's leader fail, all at their one end or all
// at the other, once everybody has heard of it again since the last time.
func linksOfALeader(c *simcluster.Cluster, fault string, links int) func(random *rand.Rand) {
	return func(random *rand.Rand) {
		time.Sleep(450 * time.Millisecond) // three beats
		leader := c.Leader(uint64(random.IntN(len(c.ClusterMap().Groups) + 1)))
		others := c.Without(leader)
		outward := random.IntN(2) == 0
		for _, i := range random.Perm(len(others))[:links] {
			if outward {
				linkFaults[fault](c.Fabric, leader, others[i])
			} else {
				linkFaults[fault](c.Fabric, others[i], leader)
			}
		}
	}
}

// TestSimFlappingLinksElectNobody: connections break and come back, one way and both
// ways, and dials are refused, but each process lives and most see it.
func TestSimFlappingLinksElectNobody(t *testing.T) {
	short.Skip(t)
	for _, of := range []struct{ nodes, replicas int }{{2, 1}, {3, 3}, {4, 3}, {5, 5}, {7, 7}} {
		t.Run(fmt.Sprintf("among %d with %d replicas", of.nodes, of.replicas), func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := newPatientCluster(t, of.nodes, 4, of.replicas)
				for name := range linkFaults {
					flap(c, name, suite.OrLong(8, 160), 300*time.Millisecond, oneLink(c, name))
				}
			})
		})
	}
}

// TestSimFailingLinksElectNobody: with the patience that nodes have by default, a link
// fails for far longer than heartbeats may, but a majority hears the leader.
func TestSimFailingLinksElectNobody(t *testing.T) {
	short.Skip(t)
	for _, nodes := range []int{3, 5} {
		t.Run(fmt.Sprintf("among %d", nodes), func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := newSettledCluster(t, nodes, 4, nodes)
				for name := range linkFaults {
					flap(c, name, suite.OrLong(8, 160), 3*time.Second, oneLink(c, name))
				}
			})
		})
	}
}

// TestSimFailingLinksOfALeaderElectNobody, with the patience that nodes have by default:
// many links of a leader fail at once, for long where a majority hears it, and all of them
// for less than heartbeats may.
func TestSimFailingLinksOfALeaderElectNobody(t *testing.T) {
	short.Skip(t)
	for _, nodes := range []int{3, 5, 7} {
		if suite.Race && nodes > 3 {
			continue // the same code, for minutes
		}
		t.Run(fmt.Sprintf("among %d", nodes), func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := newSettledCluster(t, nodes, 4, nodes)
				some := min(nodes/2, 2) // the meta group has five voters at most
				for name := range linkFaults {
					if strings.HasPrefix(name, "refused") {
						continue // a leader that two others find refused within a moment is gone to them
					}
					flap(c, fmt.Sprintf("%s of %d links", name, some), suite.OrLong(3, 40), 3*time.Second, linksOfALeader(c, name, some))
					flap(c, name+" of all links", suite.OrLong(3, 40), 200*time.Millisecond, linksOfALeader(c, name, nodes-1))
				}
			})
		})
	}
}

// TestSimDeadNodesComeBack over and over: each time its groups go on at once, and no
// write that was acknowledged is lost.
func TestSimDeadNodesComeBack(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := newPatientCluster(t, 3, 4, 3)
		for i := range 12 {
			key, value := fmt.Appendf(nil, "k%d", i%3), fmt.Appendf(nil, "%d", i)
			c.Do(op.Set{Key: key, Value: value}, op.Local)
			dead := c.Init[i%3].ID
			led := groupsLedBy(c, dead)
			buried := c.Die(dead)
			for _, group := range led {
				if gap := gapOf(c, group, patient/2); gap > atOnce+leaseEnd {
					t.Errorf("death %d, of %s: group %d takes writes again after %v", i, dead, group, gap)
				}
			}
			if res := c.Do(op.Get{Key: key}, op.Linearizable); string(res.Value) != string(value) {
				t.Errorf("death %d, of %s: %s is %q, acknowledged was %q", i, dead, key, res.Value, value)
			}
			buried()
			c.Restart(dead)
			time.Sleep(time.Minute)
		}
		c.CheckDigests()
	})
}
