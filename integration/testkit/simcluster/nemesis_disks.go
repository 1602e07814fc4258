package simcluster

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/storage"
)

// spoilDisk wipes a node's disk or flips a bit on it, unless another machine still lacks its data. Nobody sends a command.
func (n *Nemesis) spoilDisk() {
	c := n.cluster
	n.Heal()
	if !suite.ComesTrue(5*time.Second, c.isWhole) {
		return
	}
	id := n.Any()
	groups := append(c.ClusterMap().Replicas(id), 0)
	n.Kill(id)
	if n.Random.IntN(2) == 0 {
		n.Service.Tally.Fault("wiped disk")
		c.Nodes[id].Wipe(c.T)
	} else {
		n.Service.Tally.Fault("flipped bit")
		c.FlipBit(id, groups[n.Random.IntN(len(groups))])
	}
	n.spoiled = true
	n.Heal()
	if !suite.ComesTrue(time.Minute, func() bool { return c.Nodes[id].Node.Starting() == nil }) {
		c.T.Errorf("%s gets no cluster map", id)
	}
}

// isWhole reports whether all nodes run, know the newest map, and have all their replicas in service.
func (c *Cluster) isWhole() bool {
	m := c.ClusterMap()
	if len(m.Lost()) > 0 || Changing(m) {
		return false
	}
	unfit := func(r clusterop.ReplicaStatus) bool {
		lacksVoters := r.Group == 0 && r.Role == "leader" && r.Voters < placement.VotersOf(len(m.Nodes))
		return lacksVoters || !slices.Contains([]string{"leader", "follower", "reader"}, r.Role)
	}
	for _, s := range c.Nodes {
		node := s.Running()
		if node == nil || node.Front().MapEpoch() != m.Epoch || node.Starting() != nil || slices.ContainsFunc(node.Status().Replicas, unfit) {
			return false
		}
	}
	return c.Leader(0) != ""
}

func (c *Cluster) AwaitWhole() {
	c.T.Helper()
	if !suite.ComesTrue(10*time.Minute, c.isWhole) {
		c.T.Fatalf("replicas are still missing: %+v, %+v", c.ClusterMap().Nodes, c.ClusterMap().Groups)
	}
}

// FlipBit damages a stopped node's replica of a group: its snapshot, or else its term.
func (c *Cluster) FlipBit(id string, group uint64) {
	c.T.Helper()
	store := c.Nodes[id].Store
	stored, _ := store.Stored() // never fails
	for _, r := range stored {
		if r.Group != group {
			continue
		}
		replica, err := store.OpenReplica(r.Group, r.Generation)
		if err == nil {
			err = errors.Join(flipBitOf(replica), replica.Close())
		}
		if err != nil {
			c.T.Fatal(err)
		}
	}
}

func flipBitOf(replica *storage.Replica) error {
	snapshots, _ := replica.Snapshots.List() // never fails
	if len(snapshots) == 0 {
		term, err := replica.Stable.GetUint64([]byte("CurrentTerm"))
		return errors.Join(err, replica.Stable.SetUint64([]byte("CurrentTerm"), term^1<<40))
	}
	meta, source, err := replica.Snapshots.Open(snapshots[0].ID)
	if err != nil {
		return err
	}
	state, _ := io.ReadAll(source) // it is in memory
	state[len(state)/2] ^= 1
	sink, err := replica.Snapshots.Create(meta.Version, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
	if err != nil {
		return err
	}
	_, err = sink.Write(state)
	return errors.Join(err, sink.Close())
}

// SlowDisks makes each write to a log take a while, so that faults find transactions
// between two steps.
func (c *Cluster) SlowDisks(seed uint64) {
	slow := SlowDisk(seed, 5*time.Millisecond)
	for _, s := range c.Nodes {
		s.Fault.Store(&slow)
	}
}
