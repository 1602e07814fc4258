package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/short"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// These simulations let the planner choose which replicas are cold.

// TestSimAFullCacheChangesItsCopiesInMemory: it gains room with two, grows, and then keeps them cold, since three would evict.
func TestSimAFullCacheChangesItsCopiesInMemory(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newUnformedCluster(t, 3, 1)
		c.tune = func(cfg *shard.Config) { cfg.Room, cfg.SnapshotMemory = 8*mib, mib }
		c.form()
		cl, keys := c.from("n1"), 0
		fill := func(capacity int64) {
			t.Helper()
			c.await(fmt.Sprint("room for ", capacity), func(m placement.Map) bool { return m.Capacity() >= capacity*mib })
			time.Sleep(3 * time.Second)
			for ; int64(keys)*4096 < capacity*mib*85/100; keys++ {
				if _, err := cl.Set(t.Context(), fmt.Sprint("key ", keys), make([]byte, 4024)); err != nil {
					t.Fatal(err)
				}
			}
		}
		fill(8)
		c.do(op.SetConfig{Name: "memory-copies", Value: "2"}, op.Local)
		fill(10)
		c.join("n4")
		fill(14)
		c.do(op.SetConfig{Name: "memory-copies", Value: "all"}, op.Local)
		time.Sleep(time.Minute)
		m, held := c.clusterMap(), 0
		for _, g := range m.Groups {
			held += int(c.replicaStatus(g.Replicas[0].Node, g.ID).Keys)
		}
		var answers []op.NodeStatus
		for _, n := range m.Nodes {
			answers = append(answers, c.statusOf(n.ID))
		}
		if why := m.WaitingWakes(shard.NewReport(answers)); held != keys || !strings.Contains(fmt.Sprint(why), "no room") {
			t.Errorf("%d of %d keys are left; replicas stay cold because %q", held, keys, why)
		}
	})
}

func TestSimAColdReplicaStandsInForASilentOne(t *testing.T) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newUnformedCluster(t, 3, 1)
		c.tune = func(cfg *shard.Config) { cfg.MemoryCopies = 2 }
		c.form()
		c.writeKeys(50)
		c.halt("n2")
		time.Sleep(placement.WakeAfter * 3 / 4)
		if !c.replicaStatus("n3", 1).Cold {
			t.Fatal("n3 is not cold during a short outage")
		}
		time.Sleep(placement.WakeAfter / 2)
		if r := c.replicaStatus("n3", 1); r.Cold || r.Keys != 50 {
			t.Fatalf("after a minute, n3 has %+v", r)
		}
		c.restart("n2")
		c.awaitRoles()
		c.checkKeys(50)
		if cold := c.clusterMap().Groups[0].Cold; !slices.Equal(cold, []string{"n3"}) {
			t.Errorf("afterwards, %v are cold", cold)
		}
	})
}

func TestSimOneNodeGetsASecondAndAWitness(t *testing.T) {
	t.Parallel()
	for witness, second := range map[string]string{"n2": "n3", "n3": "n2"} {
		t.Run(witness, func(t *testing.T) {
			inFakeTime(t, func(t *testing.T) {
				c := newUnformedCluster(t, 1, 2)
				c.tune = func(cfg *shard.Config) {
					cfg.Replicas = 3
					cfg.Witness = cfg.ID == witness
				}
				c.form()
				c.writeKeys(50)
				for _, id := range []string{"n2", "n3"} {
					c.join(id)
					c.awaitRoles()
				}
				c.settle("three voters", func(m placement.Map) bool { return len(m.Voters()) == 3 })
				for _, g := range c.clusterMap().Groups {
					if g.ID > 2 || len(g.Replicas) != 3 || !slices.Equal(g.Cold, []string{witness}) {
						t.Errorf("group %+v", g)
					}
				}
				c.halt(second)
				c.checkKeys(50)
			})
		})
	}
}
