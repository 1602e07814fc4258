package integration

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/storage"
)

// spoilDisk wipes a node's disk or flips a bit on it, unless another machine still lacks its data. Nobody sends a command.
func (n *simNemesis) spoilDisk() {
	c := n.cluster
	n.heal()
	if !comesTrue(5*time.Second, c.isWhole) {
		return
	}
	id := n.any()
	groups := append(c.clusterMap().Replicas(id), 0)
	n.kill(id)
	if n.random.IntN(2) == 0 {
		n.service.tally.fault("wiped disk")
		c.nodes[id].wipe(c.t)
	} else {
		n.service.tally.fault("flipped bit")
		c.flipBit(id, groups[n.random.IntN(len(groups))])
	}
	n.spoiled = true
	n.heal()
	if !comesTrue(time.Minute, func() bool { return c.nodes[id].node.Starting() == nil }) {
		c.t.Errorf("%s gets no cluster map", id)
	}
}

// isWhole reports whether all nodes run, know the newest map, and have all their replicas in service.
func (c *simCluster) isWhole() bool {
	m := c.clusterMap()
	if len(m.Lost()) > 0 || changing(m) {
		return false
	}
	unfit := func(r op.ReplicaStatus) bool {
		lacksVoters := r.Group == 0 && r.Role == "leader" && r.Voters < placement.VotersOf(len(m.Nodes))
		return lacksVoters || !slices.Contains([]string{"leader", "follower", "reader"}, r.Role)
	}
	for _, s := range c.nodes {
		node := s.running()
		if node == nil || node.MapEpoch() != m.Epoch || node.Starting() != nil || slices.ContainsFunc(node.Status().Replicas, unfit) {
			return false
		}
	}
	return c.leader(0) != ""
}

func (c *simCluster) awaitWhole() {
	c.t.Helper()
	if !comesTrue(10*time.Minute, c.isWhole) {
		c.t.Fatalf("replicas are still missing: %+v, %+v", c.clusterMap().Nodes, c.clusterMap().Groups)
	}
}

// flipBit damages a stopped node's replica of a group: its snapshot, or else its term.
func (c *simCluster) flipBit(id string, group uint64) {
	c.t.Helper()
	store := c.nodes[id].store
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
			c.t.Fatal(err)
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
