package integration

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/short"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

func (c *simCluster) setReplicas(n int) {
	c.t.Helper()
	c.do(op.SetConfig{Name: placement.ReplicasSetting, Value: strconv.Itoa(n)}, op.Local)
}

// awaitReplicas waits until each group has n voters, in the map and in Raft.
func (c *simCluster) awaitReplicas(n int) {
	c.t.Helper()
	differs := func(g placement.Group) bool {
		leader := c.leader(g.ID)
		return len(g.Replicas) != n || leader == "" || c.replicaStatus(leader, g.ID).Voters != n
	}
	c.settle(fmt.Sprint("at ", n, " replicas"), func(m placement.Map) bool { return !slices.ContainsFunc(m.Groups, differs) })
}

func TestSimReplicasBeyondTheNodesCanBeTakenBack(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *simCluster) {
		c.setReplicas(5)
		c.awaitHealth("n1", "degraded: group 1 has too few replicas")
		c.setReplicas(3)
		c.awaitHealth("n1", "healthy")
	})
}

// TestSimThreeNodesBecomeOne while clients write. That node restarts with its old flags, and the cluster can grow again.
func TestSimThreeNodesBecomeOne(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for name, withWitness := range map[string]bool{"data nodes": false, "a witness": true} {
		t.Run(name, func(t *testing.T) {
			inFakeTime(t, func(t *testing.T) {
				c := newUnformedCluster(t, 3, 3)
				c.nodes["n3"].witness = withWitness
				c.form()
				c.writeKeys(40)
				stop := c.writing()
				c.setReplicas(1)
				c.awaitReplicas(1)
				for _, id := range []string{"n2", "n3"} {
					c.setNode(id, "leaving")
					c.settle("off "+id, func(m placement.Map) bool { return len(m.Replicas(id)) == 0 && !slices.Contains(m.Voters(), id) })
					c.setNode(id, "removed")
					c.halt(id)
				}
				stop()
				c.halt("n1")
				c.restart("n1")
				c.awaitHealth("n1", "healthy: 1 node, 3 groups")
				c.checkKeys(40)

				c.join("n2")
				c.join("n3")
				c.setReplicas(3)
				c.awaitReplicas(3)
				c.checkKeys(40)
				c.checkDigests()
			})
		})
	}
}

// TestSimReplicasAreLoweredThroughCrashes: a node dies at another moment of each drop.
func TestSimReplicasAreLoweredThroughCrashes(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for seed := range 6 {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			inFakeTime(t, func(t *testing.T) {
				c := newUnformedCluster(t, 5, 2)
				c.tune = func(cfg *shard.Config) { cfg.Replicas = 5 }
				c.form()
				c.setReplicas(1)
				keys := 0
				for round := seed; len(c.clusterMap().Groups[1].Replicas) > 2; round++ {
					keys += 5
					c.writeKeys(keys)
					c.awaitMoment("changing", changing)
					time.Sleep(time.Duration(round%7) * 200 * time.Millisecond)
					victim := c.init[round%5].ID
					c.halt(victim)
					time.Sleep(time.Second)
					c.restart(victim)
					c.waitReady()
					c.checkKeys(keys)
				}
				c.awaitReplicas(1)
				c.awaitHealth("n1", "healthy")
				c.checkKeys(keys)
			})
		})
	}
}
