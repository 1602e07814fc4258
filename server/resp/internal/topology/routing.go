package topology

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"sort"
	"strconv"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/replication"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// This file routes the commands of the cluster port. Any node can serve any key, so a wrong answer only costs time.

// Serves reports whether the node takes commands for a slot of the cluster map. It does so for a group without a leader, because a
// redirect could go in a circle. With xxhash, no node is better than another, unless it is about to stop or leave.
func (v *View) Serves(slot uint16, followerMay bool) bool {
	if !v.Complete() {
		return true
	}
	if v.Map.Hash != op.RedisHash {
		return v.self.stays
	}
	o := v.bySlot[slot]
	drained := v.self.leaving && len(v.self.hosted) == 0 // after its removal, it hears of no leader
	if o.master == v.self || !o.led && !drained {
		return true
	}
	return v.self.stays && (o.standIn || followerMay && (o.master == v.self.master || slices.Contains(o.holders, v.self)))
}

// Redirect returns MOVED for one of Redis's slots, or nil if the node serves it.
func (v *View) Redirect(slot uint16, followerMay bool) error {
	if v.Serves(slot/PerSlot, followerMay) {
		return nil
	}
	return v.movedUnlessMaster(slot)
}

// RedirectSubscriber returns MOVED if the shard channels of one of Redis's slots belong to another shard. It waits out an election.
func (v *View) RedirectSubscriber(slot uint16) error {
	if !v.Complete() || v.OwnsRedisSlot(slot) || v.Map.Hash == op.RedisHash && !v.bySlot[slot/PerSlot].led {
		return nil
	}
	return v.movedUnlessMaster(slot)
}

func (v *View) movedUnlessMaster(slot uint16) error {
	master := v.masterAt(slot)
	if master == v.self {
		return nil
	}
	return wire.Error(fmt.Sprintf("MOVED %d %s:%d", slot, master.host, master.number))
}

func (v *View) masterAt(slot uint16) *member {
	i := sort.Search(len(v.shares), func(i int) bool { return v.shares[i].last >= int(slot) })
	return v.shares[i].nodes[0]
}

// shardMaster returns this node, or the master whose replica it is.
func (v *View) shardMaster() *member { return cmp.Or(v.self.master, v.self) }

// OwnGroups returns the groups whose keys the node counts and lists. A replica has those of its master. The caller must not change them.
func (v *View) OwnGroups() []uint64 { return v.shardMaster().groups }

// Owns reports whether a slot of the cluster map belongs to one of those groups.
func (v *View) Owns(slot uint16) bool { return v.bySlot[slot].master == v.shardMaster() }

// OwnsRedisSlot reports whether the node is listed for one of Redis's slots.
func (v *View) OwnsRedisSlot(slot uint16) bool { return v.masterAt(slot) == v.shardMaster() }

// IsMasterOf reports whether the node is the master of a group.
func (v *View) IsMasterOf(group uint64) bool {
	o := v.owners[group]
	return o != nil && o.master == v.self
}

// Hosts reports whether the node's replica of a group has this port.
func (v *View) Hosts(group uint64) bool {
	return v.self != nil && slices.Contains(v.self.hosted, group)
}

// Mirrors reports whether the port is a master or replica in a range, and has only this group. Like in Redis, it then reports all the
// group's changes in either role.
func (v *View) Mirrors(group uint64) bool {
	return v.Hosts(group) && v.self.dedicated() && slices.Contains(v.OwnGroups(), group)
}

// Represents reports whether the node is the master of a group whose leader has no cluster port.
func (v *View) Represents(group uint64) bool {
	return v.IsMasterOf(group) && v.owners[group].standIn && v.owners[group].led
}

// LostSlotsToNewMaster reports whether slots that the node had in an older view now belong to a node that had none.
func (v *View) LostSlotsToNewMaster(older *View) bool {
	if v == older || !v.Complete() || !older.Complete() {
		return false
	}
	for slot, o := range v.bySlot {
		if older.bySlot[slot].master != older.self || o.master == v.self {
			continue
		}
		wasMaster := func(m *member) bool { return m.Port == o.master.Port && len(m.groups) > 0 }
		if !slices.ContainsFunc(older.byNode[o.master.Node], wasMaster) {
			return true
		}
	}
	return false
}

// Role returns the role that the node has in the replies to CLUSTER. A witness is no master in other replies.
func (v *View) Role() replication.Role {
	if master := v.self.master; master != nil {
		return replication.ReplicaOf(v.self.Node, master.instance(), !master.down)
	}
	if v.Map.Nodes.IsWitness(v.self.Node) && len(v.self.groups) == 0 {
		master := v.shares[0].nodes[0]
		return replication.WitnessOf(v.self.Node, master.instance(), !master.down)
	}
	var replicas []replication.Instance
	for _, replica := range staying(v.self.replicas) {
		replicas = append(replicas, replica.instance())
	}
	return replication.MasterOf(v.self.Node, replicas)
}

func (m *member) instance() replication.Instance {
	return replication.Instance{Node: m.Node, Address: net.JoinHostPort(m.host, strconv.Itoa(m.number))}
}

// Hosted returns the groups whose replicas have the view's own port.
func (v *View) Hosted() []uint64 {
	if v.self == nil {
		return nil
	}
	return v.self.hosted
}
