package members

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

func setReplicas(c *simcluster.Cluster, n int) {
	c.T.Helper()
	c.Do(clusterop.SetConfig{Name: placement.ReplicasSetting, Value: strconv.Itoa(n)}, op.Local)
}

// awaitReplicas waits until each group has n voters, in the map and in Raft.
func awaitReplicas(c *simcluster.Cluster, n int) {
	c.T.Helper()
	differs := func(g placement.Group) bool {
		leader := c.Leader(g.ID)
		return len(g.Replicas) != n || leader == "" || c.ReplicaStatus(leader, g.ID).Voters != n
	}
	c.Settle(fmt.Sprint("at ", n, " replicas"), func(m placement.Map) bool { return !slices.ContainsFunc(m.Groups, differs) })
}

func TestSimReplicasBeyondTheNodesCanBeTakenBack(t *testing.T) {
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		setReplicas(c, 5)
		awaitHealth(c, "n1", "degraded: group 1 has too few replicas")
		setReplicas(c, 3)
		awaitHealth(c, "n1", "healthy")
	})
}

// TestSimThreeNodesBecomeOne while clients write. That node restarts with its old flags, and the cluster can grow again.
func TestSimThreeNodesBecomeOne(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for name, withWitness := range map[string]bool{"data nodes": false, "a witness": true} {
		t.Run(name, func(t *testing.T) {
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := simcluster.NewUnformed(t, 3, 3)
				c.Nodes["n3"].Witness = withWitness
				c.Form()
				c.WriteKeys(40)
				stop := c.Writing()
				setReplicas(c, 1)
				awaitReplicas(c, 1)
				for _, id := range []string{"n2", "n3"} {
					c.SetNode(id, "leaving")
					c.Settle("off "+id, func(m placement.Map) bool { return len(m.Replicas(id)) == 0 && !slices.Contains(m.Voters(), id) })
					c.SetNode(id, "removed")
					c.Halt(id)
				}
				stop()
				c.Halt("n1")
				c.Restart("n1")
				awaitHealth(c, "n1", "healthy: 1 node, 3 groups")
				c.CheckKeys(40)

				c.Join("n2")
				c.Join("n3")
				setReplicas(c, 3)
				awaitReplicas(c, 3)
				c.CheckKeys(40)
				c.CheckDigests()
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
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := simcluster.NewUnformed(t, 5, 2)
				c.Tune = func(cfg *shard.Config) { cfg.Replicas = 5 }
				c.Form()
				setReplicas(c, 1)
				keys := 0
				for round := seed; len(c.ClusterMap().Groups[1].Replicas) > 2; round++ {
					keys += 5
					c.WriteKeys(keys)
					awaitMoment(c, "changing", simcluster.Changing)
					time.Sleep(time.Duration(round%7) * 200 * time.Millisecond)
					victim := c.Init[round%5].ID
					c.Halt(victim)
					time.Sleep(time.Second)
					c.Restart(victim)
					c.WaitReady()
					c.CheckKeys(keys)
				}
				awaitReplicas(c, 1)
				awaitHealth(c, "n1", "healthy")
				c.CheckKeys(keys)
			})
		})
	}
}
