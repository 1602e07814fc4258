package consensus

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// TestSimReadersAnswerInAZoneWithoutVotes: n4 is far away, and has a reader of each group. Clients use all nodes at all levels
// while n4 loses its votes, dies and comes back, has a reader that differs, and gets votes for a while because another node leaves.
// A group that is made later gets a reader, too.
func TestSimReadersAnswerInAZoneWithoutVotes(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	loads := map[string]workload.Crowd{"levels": {Workload: workload.NewLevels(), Clients: 8}, "registers": {Workload: workload.NewRegisters(), Clients: 3}, "counters": {Workload: workload.NewCounters(), Clients: 2}}
	var nemesis *simcluster.Nemesis
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 4, 4)
		c.Tune = func(cfg *shard.Config) { cfg.Zone = "zone-" + cfg.ID }
		nemesis = simcluster.NewNemesis(c, workload.NewDice(1, 0), 0)
		c.Form()
		nemesis.Open()
		end := simcluster.Scene{Seed: 1, Thinking: 60 * time.Millisecond}.Begin(nemesis, loads)

		if res := c.Do(clusterop.SetReaders{Zone: "zone-n4", Count: 1}, op.Local); res.Err != nil {
			t.Fatal(res.Err)
		}
		c.Settle("readers on n4", func(m placement.Map) bool { return roles(m, "n4") == "rrrr" })
		checkReader(c, "n4")

		n4 := c.Nodes["n4"]
		restart := func(wrap func(shard.Store) shard.Store) {
			nemesis.Kill("n4")
			time.Sleep(3 * time.Second)
			n4.Wrap = wrap
			nemesis.Heal()
			time.Sleep(2 * time.Second)
		}
		restart(nil)
		checkReader(c, "n4")

		restart(func(shard.Store) shard.Store { return tamperingStore{n4.Store, 2} })
		before, _ := c.ClusterMap().Group(2)
		c.Do(op.Set{Key: workload.KeyOf(c.ClusterMap(), 2), Value: []byte("precious")}, op.Local)
		if !suite.ComesTrue(time.Minute, func() bool { return c.ReplicaStatus("n4", 2).Role == "quarantined" }) {
			t.Error("a reader that differs goes on")
		}
		restart(nil)
		c.Settle("a new reader on n4", func(m placement.Map) bool {
			g, _ := m.Group(2)
			return roles(m, "n4") == "rrrr" && g.Readers[0] != before.Readers[0]
		})
		checkReader(c, "n4")

		c.SetNode("n3", "leaving")
		c.Settle("votes on n4", func(m placement.Map) bool { return roles(m, "n4") == "vvvv" && roles(m, "n3") == "" })
		c.SetNode("n3", "member")
		c.Settle("readers on n4 again", func(m placement.Map) bool { return roles(m, "n4") == "rrrr" && roles(m, "n3") == "vvvv" })
		checkReader(c, "n4")

		end()
		c.Split(5)
		c.Settle("a reader of the new group", func(m placement.Map) bool { return roles(m, "n4") == "rrrrr" })
		checkReader(c, "n4")
		last := nemesis.Service.Caller(workload.NewDice(1, 1<<31).Rand)
		for _, load := range loads {
			load.Settle(last)
		}
		c.CheckDigests()
	})
	if err := errors.Join(nemesis.Service.Faults.Verdict(), workload.Verdict(loads)); err != nil {
		t.Error(err)
	}
	t.Log(nemesis.Service.Tally)
}

// roles tells for each group of which a node has a replica whether it votes or reads.
func roles(m placement.Map, node string) (roles string) {
	for _, g := range m.Groups {
		on := func(r placement.Replica) bool { return r.Node == node }
		if slices.ContainsFunc(g.Replicas, on) {
			roles += "v"
		}
		if slices.ContainsFunc(g.Readers, on) {
			roles += "r"
		}
	}
	return roles
}

// checkReader makes sure that a node with readers answers at all levels itself, also the latest, and leads nothing.
func checkReader(c *simcluster.Cluster, id string) {
	c.T.Helper()
	m := c.ClusterMap()
	for _, g := range m.Groups {
		key := workload.KeyOf(m, g.ID)
		written := c.Do(op.Set{Key: key, Value: []byte("v")}, op.Local)
		if !suite.ComesTrue(time.Second, func() bool { return c.ReplicaStatus(id, g.ID).Role == "reader" }) {
			c.T.Errorf("the replica of group %d on %s is no reader, but %+v", g.ID, id, c.ReplicaStatus(id, g.ID))
		}
		for level, bound := range map[op.Level]uint64{op.Local: 0, op.Session: written.Index, op.Bounded: 1000} {
			if !suite.ComesTrue(time.Second, func() bool { return string(c.Get(id, key, level, bound).Value) == "v" }) {
				c.T.Errorf("%s does not answer at level %v in group %d", id, level, g.ID)
			}
		}
		latest := []op.Lookup{{Key: key, Slot: testhash.Hash().SlotOf(key), Fresh: true}}
		if !suite.ComesTrue(3*time.Second, func() bool { // a lease comes with frequent reads
			c.Get(id, key, op.Fresh, 0)
			return c.Nodes[id].Node.Front().LookUp(latest, func(int, *op.Result) bool { return true }) == 1
		}) {
			c.T.Errorf("%s does not answer the latest of group %d from memory", id, g.ID)
		}
	}
}

// TestSimClusterIsRecoveredFromReaders after all nodes with votes are lost for good.
func TestSimClusterIsRecoveredFromReaders(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 4, 2)
		c.Tune = func(cfg *shard.Config) { cfg.Zone = "zone-" + cfg.ID }
		c.Form()
		c.Do(clusterop.SetReaders{Zone: "zone-n4", Count: 1}, op.Local)
		c.Settle("readers on n4", func(m placement.Map) bool { return roles(m, "n4") == "rr" })
		m := c.ClusterMap()
		for _, g := range m.Groups {
			c.Do(op.Set{Key: workload.KeyOf(m, g.ID), Value: []byte("v")}, op.Local)
		}
		time.Sleep(time.Second)
		for id := range c.Nodes {
			c.Halt(id)
		}
		r, commit, err := shard.Recover(c.Nodes["n4"].Store, "n4", nil)
		if err != nil || len(r.Revived) != 2 || len(r.Lost) != 0 {
			t.Fatalf("%+v, %v", r, err)
		}
		if err := commit(); err != nil {
			t.Fatal(err)
		}
		c.Nodes, c.Init = map[string]*simcluster.Node{"n4": c.Nodes["n4"]}, c.Init[3:]
		c.Restart("n4")
		for _, g := range m.Groups {
			if res := c.Do(op.Get{Key: workload.KeyOf(m, g.ID)}, op.Linearizable); string(res.Value) != "v" {
				t.Errorf("group %d: %+v", g.ID, res)
			}
		}
	})
}

// TestSimNodesReadFromTheirNeighbours: n4 and n5 are in one zone, and each has a reader of one group. Clients of both get the latest of
// both groups from there, also while n5 reaches nobody else.
func TestSimNodesReadFromTheirNeighbours(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 5, 2)
		c.Tune = func(cfg *shard.Config) {
			if cfg.Zone = cfg.ID; cfg.ID > "n3" {
				cfg.Zone = "far"
			}
		}
		c.Form()
		c.Do(clusterop.SetReaders{Zone: "far", Count: 1}, op.Local)
		c.Settle("a reader on each", func(m placement.Map) bool { return roles(m, "n4")+roles(m, "n5") == "rr" })
		m := c.ClusterMap()
		group := m.Replicas("n4")[0]
		// A later handover would end the lease of n4, and n5 would have to ask the leader.
		c.Settle("led by the preferred replica", func(m placement.Map) bool {
			placed, _ := m.Group(group)
			return c.Leader(group) == placed.Replicas[0].Node
		})
		key := workload.KeyOf(m, group)
		written := c.Do(op.Set{Key: key, Value: []byte("v")}, op.Local)
		for range 50 {
			c.Get("n5", key, op.Fresh, 0)
			time.Sleep(10 * time.Millisecond)
		}
		if res := c.Get("n5", key, op.Session, written.Index); res.Err == nil || res.Err.Node != "n4" {
			t.Errorf("n5 answers %+v, want that it names its neighbour", res)
		}
		for _, far := range []string{"n1", "n2", "n3"} {
			c.Fabric.Cut("n5", far)
		}
		for range 100 {
			began := time.Now()
			if res := c.Get("n5", key, op.Fresh, 0); string(res.Value) != "v" || time.Since(began) > 10*time.Millisecond {
				t.Fatalf("n5 answers %+v after %v", res, time.Since(began))
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
}
