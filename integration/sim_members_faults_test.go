package integration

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

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
	callerpkg "github.com/ringraft/ringraft/transport/caller"
)

// changingCluster is a cluster whose nodes come, go and fail while clients use it.
type changingCluster struct {
	*simCluster
	random *rand.Rand
	next   int // number of the next node

	mu    sync.Mutex
	inUse []*simNode
}

// any returns a client within a random node, or nil if that one is stopped.
func (c *changingCluster) any(random *rand.Rand) *client.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	if inside := c.inUse[random.IntN(len(c.inUse))].inside.Load(); inside != nil {
		return client.Within(inside, new(callerpkg.Seen), access.System)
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
				c.t.Errorf("%s: %d after %d", key, n, last)
			case err == nil:
				sure, last = sure+1, n
			case errors.Is(err, client.ErrUnknownOutcome):
				perhaps++
			}
		} else if v, err := cl.Get(ctx, key); err == nil {
			if n, _ := strconv.ParseInt(string(v.Bytes), 10, 64); n < last {
				c.t.Errorf("%s: a read shows %d after %d", key, n, last)
			} else {
				last = n
			}
		} else if errors.Is(err, client.ErrNotFound) && last > 0 {
			c.t.Errorf("%s: a read shows nothing after %d", key, last)
		}
		cancel()
	}
	return sure, perhaps
}

func (c *changingCluster) add(s *simNode) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inUse = append(c.inUse, s)
}

func (c *changingCluster) forget(s *simNode) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inUse = slices.DeleteFunc(c.inUse, func(other *simNode) bool { return other == s })
	c.init = nil
	for _, s := range c.inUse {
		c.init = append(c.init, shard.Member{ID: s.id, Peer: s.id})
	}
	delete(c.nodes, s.id)
}

// enlarge lets another node join.
func (c *changingCluster) enlarge() {
	c.next++
	s := newSimNode(c.t, fmt.Sprintf("n%d", c.next))
	for _, other := range c.inUse {
		s.join = append(s.join, other.id)
	}
	c.nodes[s.id] = s
	if err := c.start(s.id); err != nil {
		c.t.Fatalf("%s does not join: %v", s.id, err)
	}
	c.add(s)
	c.init = append(c.init, shard.Member{ID: s.id, Peer: s.id})
}

// disturb does something to the cluster. Never are two nodes down at once.
func (c *changingCluster) disturb() {
	victim := c.inUse[c.random.IntN(len(c.inUse))]
	pause := time.Duration(c.random.IntN(3000)) * time.Millisecond
	if c.random.IntN(3) == 0 { // each node is a zone
		c.do(op.SetReaders{Zone: victim.id, Count: int64(c.random.IntN(2))}, op.Local)
	}
	if c.random.IntN(4) == 0 {
		c.divide(c.inUse[c.random.IntN(len(c.inUse))].id)
	}
	switch what := c.random.IntN(10); {
	case what < 3 && len(c.inUse) < 6:
		c.enlarge()
	case what < 5 && len(c.inUse) > 3:
		c.setNode(victim.id, "leaving")
		c.settle("off "+victim.id, func(m placement.Map) bool {
			return len(m.Replicas(victim.id)) == 0 && !slices.Contains(m.Voters(), victim.id)
		})
		c.setNode(victim.id, "removed")
		c.halt(victim.id)
		c.forget(victim)
	case what < 6 && len(c.inUse) > 3:
		c.halt(victim.id)
		c.forget(victim)
		c.setNode(victim.id, "lost")
		c.settle("without "+victim.id, c.inStep)
	case what < 8:
		c.halt(victim.id)
		time.Sleep(pause)
		c.restart(victim.id)
	default:
		c.fabric.Isolate(victim.id)
		time.Sleep(pause)
		c.fabric.HealAll()
	}
	time.Sleep(pause)
}

// TestSimMembersChangeUnderFaults: nodes join, leave, are lost, die and are cut off, at any moment of a change.
func TestSimMembersChangeUnderFaults(t *testing.T) {
	t.Parallel()
	simulateSeeds(t, fewSeeds, changeMembers)
}

func TestSimMembersChangeWithColdReplicas(t *testing.T) {
	t.Parallel()
	simulateWitnessSeeds(t, 1, changeMembers)
}

// chooseMemoryCopies gives each group a cold replica, if the seed says so.
func (c *simCluster) chooseMemoryCopies(seed uint64) {
	if hasWitness(seed) {
		c.do(op.SetConfig{Name: "memory-copies", Value: "2"}, op.Local)
		c.settle("cold", func(m placement.Map) bool { return len(m.Groups[len(m.Groups)-1].Cold) > 0 })
	}
}

func changeMembers(t *testing.T, seed uint64) *tally {
	total := newTally()
	inFakeTime(t, func(t *testing.T) {
		c := &changingCluster{simCluster: newUnformedCluster(t, 3, 4), random: rand.New(rand.NewPCG(seed, 0)), next: 3}
		c.tune = func(cfg *shard.Config) { cfg.Zone = cfg.ID }
		c.form()
		c.chooseMemoryCopies(seed)
		for _, m := range c.init {
			c.inUse = append(c.inUse, c.nodes[m.ID])
		}
		end := time.Now().Add(time.Duration(often(seconds)) * time.Second)
		var writers sync.WaitGroup
		sure, perhaps := make([]int64, 8), make([]int64, 8)
		for i := range sure {
			random := rand.New(rand.NewPCG(seed, uint64(i+1)))
			writers.Go(func() { sure[i], perhaps[i] = c.count(random, fmt.Sprint("key ", i), end) })
		}
		for time.Now().Before(end) {
			c.disturb()
			total.fault("disturbance")
		}
		writers.Wait()
		c.settle("settled", c.inStep)
		for i := range sure {
			n, err := c.any(c.random).Add(t.Context(), fmt.Sprint("key ", i), 0)
			if err != nil || n < sure[i] || n > sure[i]+perhaps[i] {
				t.Errorf("key %d is %d, %v; it was counted up %d times, and perhaps %d times more", i, n, err, sure[i], perhaps[i])
			}
			total.operations[done] += int(sure[i])
			total.operations[unknown] += int(perhaps[i])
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
	c.t.Helper()
	for _, g := range c.clusterMap().Groups {
		var all []op.ReplicaStatus
		for try := 0; ; try++ {
			all = all[:0]
			for _, r := range g.Replicas {
				all = append(all, c.replicaStatus(r.Node, g.ID))
			}
			if reached(all[0]) == reached(all[1]) && reached(all[1]) == reached(all[2]) {
				break
			}
			if try > 600 {
				c.t.Fatalf("replicas of group %d do not reach one index: %+v", g.ID, all)
			}
			time.Sleep(100 * time.Millisecond)
		}
		warm := slices.DeleteFunc(all, func(r op.ReplicaStatus) bool { return r.Cold })
		if len(warm) < 2 || slices.ContainsFunc(warm, func(r op.ReplicaStatus) bool { return r.Digest != warm[0].Digest }) {
			c.t.Errorf("group %d has too few warm replicas, or they differ: %+v", g.ID, warm)
		}
	}
}

// checkStored makes sure that no node has anything of a replica that the map does not name.
func (c *changingCluster) checkStored() {
	c.t.Helper()
	time.Sleep(time.Second)
	for _, s := range c.inUse {
		c.checkStoredBy(s.id, s.store)
	}
}

func (c *simCluster) checkStoredBy(node string, store shard.Store) {
	c.t.Helper()
	stored, err := store.Stored()
	if err != nil {
		c.t.Fatal(err)
	}
	m := c.clusterMap()
	for _, id := range stored {
		g, _ := m.Group(id.Group)
		if r, named := g.Member(node); id.Group != 0 && (!named || r.Generation != id.Generation) {
			c.t.Errorf("%s still has replica %v; the map has %+v", node, id, g.Members())
		}
	}
}
