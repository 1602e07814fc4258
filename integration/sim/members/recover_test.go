package members

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// TestSimLostMajorityIsRecovered: two of three nodes are lost for good. The cluster goes on from the third one, new nodes come,
// and no version is given out twice. The old nodes are not let in again.
func TestSimLostMajorityIsRecovered(t *testing.T) {
	simcluster.Run(t, 3, func(t *testing.T, c *simcluster.Cluster) {
		key := []byte("k")
		before := c.Do(op.Set{Key: key, Value: []byte("1"), TTL: time.Hour.Milliseconds()}, op.Local).Version
		lock := lockop.Acquire{Name: []byte("lock"), Units: 1, Of: 1, TTL: time.Hour.Milliseconds()}
		token := c.Do(lock, op.Local).Version
		time.Sleep(time.Second) // all have it
		for id := range c.Nodes {
			c.Halt(id)
		}
		if _, _, err := shard.Recover(c.Nodes["n1"].Store, "n1", []string{"n2"}); err == nil {
			t.Error("a majority that is left is recovered")
		}
		r, commit, err := shard.Recover(c.Nodes["n1"].Store, "n1", nil)
		if err != nil || len(r.Revived) != 3 || len(r.Lost) != 0 {
			t.Fatalf("%+v, %v", r, err)
		}
		if err := commit(); err != nil {
			t.Fatal(err)
		}
		late := []*simcluster.Node{c.Nodes["n2"], c.Nodes["n3"]}
		delete(c.Nodes, "n2")
		delete(c.Nodes, "n3")
		first := c.Init
		c.Init = c.Init[:1]
		c.Restart("n1")
		res := c.Do(op.Get{Key: key}, op.Fresh)
		if known := c.HistoryAt("n1", 0); len(known) < 3 || known[0].Kind != placement.ClusterFormed {
			t.Errorf("after the recovery, n1 knows only the events %v", known)
		}
		if string(res.Value) != "1" || res.Version != before || res.TTL == 0 {
			t.Fatalf("%+v after the recovery, want version %d for less than an hour", res, before)
		}
		if after := c.Do(op.Set{Key: key, Value: []byte("2")}, op.Local).Version; after <= before+1000 {
			t.Errorf("version %d after %d: the lost nodes may have given it out", after, before)
		}
		if res := c.Do(lock, op.Local); !res.Unmet || res.Version != token {
			t.Errorf("%+v after the recovery, want the lock held with token %d", res, token)
		}
		c.Do(lockop.Release{Name: lock.Name, Token: token}, op.Local)
		if next := c.Do(lock, op.Local).Version; next <= token+1000 {
			t.Errorf("token %d after %d: the lost nodes may have given it out", next, token)
		}
		c.Join("n4")
		c.Join("n5")
		c.Settle("on three nodes", func(m placement.Map) bool {
			return len(m.Replicas("n1")) == 3 && len(m.Replicas("n4")) == 3 && len(m.Replicas("n5")) == 3
		})
		c.CheckDigests()
		for _, s := range late { // they had a majority, and do not know what has happened since
			c.Nodes[s.ID], s.Init = s, first
		}
		for _, s := range late {
			c.Restart(s.ID)
		}
		for _, s := range late {
			select {
			case err := <-s.Node.Failed():
				t.Logf("%s: %v", s.ID, err)
			case <-time.After(10 * time.Second):
				t.Errorf("%s goes on with the old cluster", s.ID)
			}
		}
	})
}

// TestSimGroupIsRecovered: a group has lost two of its three replicas, and the meta group lives.
func TestSimGroupIsRecovered(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 5, 5)
		m := c.ClusterMap()
		lost := m.Groups[0].Replicas[:2]
		left := m.Groups[0].Replicas[2].Node
		key := workload.KeyOf(m, m.Groups[0].ID)
		before := c.Do(op.Set{Key: key, Value: []byte("1")}, op.Local).Version
		time.Sleep(time.Second)
		if res := c.At(left, clusterop.Recover{Group: 1, Node: left}, op.Local); !res.Err.Is(op.ErrRefused) {
			t.Errorf("a group with a majority: %+v", res)
		}
		for _, r := range lost {
			c.Halt(r.Node)
		}
		time.Sleep(3 * time.Second)
		if res := c.At(left, clusterop.Recover{Group: 1, Node: lost[0].Node}, op.Local); !res.Err.Is(op.ErrRefused) {
			t.Errorf("from a replica that does not answer: %+v", res)
		}
		if res := c.At(left, clusterop.Recover{Group: 1, Node: left}, op.Local); res.Err != nil {
			t.Fatal(res.Err)
		}
		time.Sleep(5 * time.Second)
		if res := c.At(left, op.Set{Key: key, Value: []byte("2")}, op.Local); res.Err != nil || res.Version <= before+1000 {
			t.Errorf("%+v after version %d", res, before)
		}
		for _, r := range lost { // they delete what they had of the group, and may get it again
			c.Restart(r.Node)
		}
		c.Settle("three replicas", func(m placement.Map) bool { return len(m.Groups[0].Replicas) == 3 })
		if res := c.Do(op.Get{Key: key}, op.Linearizable); string(res.Value) != "2" {
			t.Errorf("%+v", res)
		}
	})
}
