package members

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
	callerpkg "github.com/ringraft/ringraft/transport/caller"
)

// changingCluster is a cluster whose nodes come, go and fail while clients use it.
type changingCluster struct {
	*simcluster.Cluster
	random *rand.Rand
	next   int // number of the next node

	mu    sync.Mutex
	inUse []*simcluster.Node
}

// any returns a client within a random node, or nil if that one is stopped.
func (c *changingCluster) any(random *rand.Rand) *client.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	if inside := c.inUse[random.IntN(len(c.inUse))].Inside.Load(); inside != nil {
		return direct.Within(inside, new(callerpkg.Seen), access.System)
	}
	return nil
}

// count counts a key up, and reads it at all nodes. It returns how often the key was certainly and perhaps counted up.
func (c *changingCluster) count(random *rand.Rand, key string, end time.Time) (sure, perhaps int64) {
	last := int64(0) // that somebody was told
	for time.Now().Before(end) {
		time.Sleep(time.Duration(random.IntN(200)) * time.Millisecond)
		cl := c.any(random)
		if cl == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		if random.IntN(2) == 0 {
			n, err := cl.Add(ctx, key, 1)
			switch {
			case err == nil && n <= last:
				c.T.Errorf("%s: %d after %d", key, n, last)
			case err == nil:
				sure, last = sure+1, n
			case errors.Is(err, client.ErrUnknownOutcome):
				perhaps++
			}
		} else if v, err := cl.Get(ctx, key); err == nil {
			if n, _ := strconv.ParseInt(string(v.Bytes), 10, 64); n < last {
				c.T.Errorf("%s: a read shows %d after %d", key, n, last)
			} else {
				last = n
			}
		} else if errors.Is(err, client.ErrNotFound) && last > 0 {
			c.T.Errorf("%s: a read shows nothing after %d", key, last)
		}
		cancel()
	}
	return sure, perhaps
}

func (c *changingCluster) add(s *simcluster.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inUse = append(c.inUse, s)
}

func (c *changingCluster) forget(s *simcluster.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inUse = slices.DeleteFunc(c.inUse, func(other *simcluster.Node) bool { return other == s })
	c.Init = nil
	for _, s := range c.inUse {
		c.Init = append(c.Init, shard.Member{ID: s.ID, Peer: s.ID})
	}
	delete(c.Nodes, s.ID)
}

// enlarge lets another node join.
func (c *changingCluster) enlarge() {
	c.next++
	s := simcluster.NewNode(c.T, fmt.Sprintf("n%d", c.next))
	for _, other := range c.inUse {
		s.Join = append(s.Join, other.ID)
	}
	c.Nodes[s.ID] = s
	if err := c.Start(s.ID); err != nil {
		c.T.Fatalf("%s does not join: %v", s.ID, err)
	}
	c.add(s)
	c.Init = append(c.Init, shard.Member{ID: s.ID, Peer: s.ID})
}

// disturb does something to the cluster. Never are two nodes down at once.
func (c *changingCluster) disturb() {
	victim := c.inUse[c.random.IntN(len(c.inUse))]
	pause := time.Duration(c.random.IntN(3000)) * time.Millisecond
	if c.random.IntN(3) == 0 { // each node is a zone
		c.Do(clusterop.SetReaders{Zone: victim.ID, Count: int64(c.random.IntN(2))}, op.Local)
	}
	if c.random.IntN(4) == 0 {
		c.Divide(c.inUse[c.random.IntN(len(c.inUse))].ID)
	}
	switch what := c.random.IntN(10); {
	case what < 3 && len(c.inUse) < 6:
		c.enlarge()
	case what < 5 && len(c.inUse) > 3:
		c.SetNode(victim.ID, "leaving")
		c.Settle("off "+victim.ID, func(m placement.Map) bool {
			return len(m.Replicas(victim.ID)) == 0 && !slices.Contains(m.Voters(), victim.ID)
		})
		c.SetNode(victim.ID, "removed")
		c.Halt(victim.ID)
		c.forget(victim)
	case what < 6 && len(c.inUse) > 3:
		c.Halt(victim.ID)
		c.forget(victim)
		c.SetNode(victim.ID, "lost")
		c.Settle("without "+victim.ID, c.inStep)
	case what < 8:
		c.Halt(victim.ID)
		time.Sleep(pause)
		c.Restart(victim.ID)
	default:
		c.Fabric.Isolate(victim.ID)
		time.Sleep(pause)
		c.Fabric.HealAll()
	}
	time.Sleep(pause)
}

// TestSimMembersChangeUnderFaults: nodes join, leave, are lost, die and are cut off, at any moment of a change.
func TestSimMembersChangeUnderFaults(t *testing.T) {
	t.Parallel()
	simcluster.RunSeeds(t, suite.FewSeeds, changeMembers)
}

func TestSimMembersChangeWithColdReplicas(t *testing.T) {
	t.Parallel()
	simcluster.RunWitnessSeeds(t, 1, changeMembers)
}

// chooseMemoryCopies gives each group a cold replica, if the seed says so.
func chooseMemoryCopies(c *simcluster.Cluster, seed uint64) {
	if simcluster.HasWitness(seed) {
		c.Do(clusterop.SetConfig{Name: "memory-copies", Value: "2"}, op.Local)
		c.Settle("cold", func(m placement.Map) bool { return len(m.Groups[len(m.Groups)-1].Cold) > 0 })
	}
}

func changeMembers(t *testing.T, seed uint64) *workload.Tally {
	total := workload.NewTally()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := &changingCluster{Cluster: simcluster.NewUnformed(t, 3, 4), random: rand.New(rand.NewPCG(seed, 0)), next: 3}
		c.Tune = func(cfg *shard.Config) { cfg.Zone = cfg.ID }
		c.Form()
		chooseMemoryCopies(c.Cluster, seed)
		for _, m := range c.Init {
			c.inUse = append(c.inUse, c.Nodes[m.ID])
		}
		end := time.Now().Add(time.Duration(suite.Often(suite.SimSeconds)) * time.Second)
		var writers sync.WaitGroup
		sure, perhaps := make([]int64, 8), make([]int64, 8)
		for i := range sure {
			random := rand.New(rand.NewPCG(seed, uint64(i+1)))
			writers.Go(func() { sure[i], perhaps[i] = c.count(random, fmt.Sprint("key ", i), end) })
		}
		for time.Now().Before(end) {
			c.disturb()
			total.Fault("disturbance")
		}
		writers.Wait()
		c.Settle("settled", c.inStep)
		for i := range sure {
			n, err := c.any(c.random).Add(t.Context(), fmt.Sprint("key ", i), 0)
			if err != nil || n < sure[i] || n > sure[i]+perhaps[i] {
				t.Errorf("key %d is %d, %v; it was counted up %d times, and perhaps %d times more", i, n, err, sure[i], perhaps[i])
			}
			total.Operations[workload.Done] += int(sure[i])
			total.Operations[workload.Unknown] += int(perhaps[i])
		}
		c.checkReplicas()
		c.checkStored()
	})
	return total
}

// inStep reports whether every group has three replicas.
func (c *changingCluster) inStep(m placement.Map) bool {
	for _, g := range m.Groups {
		for _, r := range g.Replicas {
			if n, _ := m.Node(r.Node); len(g.Replicas) != 3 || n.State == placement.Lost {
				return false
			}
		}
	}
	return true
}

// checkReplicas waits until the replicas of each group have applied the same, and compares their digests.
func (c *changingCluster) checkReplicas() {
	c.T.Helper()
	for _, g := range c.ClusterMap().Groups {
		var all []clusterop.ReplicaStatus
		for try := 0; ; try++ {
			all = all[:0]
			for _, r := range g.Replicas {
				all = append(all, c.ReplicaStatus(r.Node, g.ID))
			}
			if simcluster.Reached(all[0]) == simcluster.Reached(all[1]) && simcluster.Reached(all[1]) == simcluster.Reached(all[2]) {
				break
			}
			if try > 600 {
				c.T.Fatalf("replicas of group %d do not reach one index: %+v", g.ID, all)
			}
			time.Sleep(100 * time.Millisecond)
		}
		warm := slices.DeleteFunc(all, func(r clusterop.ReplicaStatus) bool { return r.Cold })
		if len(warm) < 2 || slices.ContainsFunc(warm, func(r clusterop.ReplicaStatus) bool { return r.Digest != warm[0].Digest }) {
			c.T.Errorf("group %d has too few warm replicas, or they differ: %+v", g.ID, warm)
		}
	}
}

// checkStored makes sure that no node has anything of a replica that the map does not name.
func (c *changingCluster) checkStored() {
	c.T.Helper()
	time.Sleep(time.Second)
	for _, s := range c.inUse {
		checkStoredBy(c.Cluster, s.ID, s.Store)
	}
}

func checkStoredBy(c *simcluster.Cluster, node string, store shard.Store) {
	c.T.Helper()
	stored, err := store.Stored()
	if err != nil {
		c.T.Fatal(err)
	}
	m := c.ClusterMap()
	for _, id := range stored {
		g, _ := m.Group(id.Group)
		if r, named := g.Member(node); id.Group != 0 && (!named || r.Generation != id.Generation) {
			c.T.Errorf("%s still has replica %v; the map has %+v", node, id, g.Members())
		}
	}
}
