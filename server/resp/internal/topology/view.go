// Package topology presents the cluster as a Redis Cluster: it says which node is the master of a slot, and writes the replies to CLUSTER.
//
// Clients take each port for a node. In a range, a port has one replica, so a group is a shard. A single port has all replicas of its node.
//
// The master of a group is its leader. With Redis's slots, a group has the slots of its keys. With xxhash, each slot has keys of all
// groups, so each group gets an equal range, which only spreads the clients. See docs/decisions/0107-cluster-port.md.
//
// Invariants:
//
//   - A [View] never changes.
package topology

import (
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/keyslot"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/roster"
)

const (
	// Slots is the number of slots in Redis Cluster.
	Slots = keyslot.Count
	// PerSlot is how many of them make one slot of the cluster map, with op.RedisHash.
	PerSlot = Slots / op.Slots
)

// View is the cluster as the clients of one port see it. It never changes.
type View struct {
	Map    *placement.Map
	Roster *roster.View

	self    *member   // nil if the node does not know its address
	members []*member // the listed ports of this kind, by node and number
	byNode  map[string][]*member
	owners  map[uint64]*owner
	bySlot  [op.Slots]*owner // by the slot of the cluster map
	shares  []share          // together all slots, ascending; none if no node can be a master
}

// owner is the nodes of a group.
type owner struct {
	group   uint64
	master  *member
	holders []*member // those with a warm replica that serve, in the order of preference
	led     bool      // the group has a leader
	standIn bool      // the master is not that leader
}

// preferred returns the holder that should lead, or nil.
func (o *owner) preferred() *member {
	for _, holder := range o.holders {
		if holder.stays {
			return holder
		}
	}
	return nil
}

// share is a run of Redis's slots.
type share struct {
	first, last int
	nodes       []*member // the master, then its replicas
}

// NewView returns the view at a port.
func NewView(m *placement.Map, known *roster.View, self Port) *View {
	v := &View{Map: m, Roster: known, byNode: map[string][]*member{}, owners: map[uint64]*owner{}}
	v.addMembers(self)
	if v.self == nil || len(m.Slots) == 0 {
		return v
	}
	for slot, group := range m.Slots {
		if v.owners[group] == nil {
			v.owners[group] = v.newOwner(group)
		}
		v.bySlot[slot] = v.owners[group]
	}
	v.addReplicas()
	v.addShares()
	if !self.Cluster {
		v.addSecondMaster()
	}
	for _, s := range v.shares {
		s.nodes[0].shares = append(s.nodes[0].shares, s)
	}
	return v
}

// Complete reports whether all slots have a master. Only then may the view be used.
func (v *View) Complete() bool { return len(v.shares) > 0 }

func (v *View) newOwner(id uint64) *owner {
	group, _ := v.Map.Group(id)
	leader := v.Roster.Leaders[id]
	o := &owner{group: id, master: v.portOf(leader.Node, id), led: v.Roster.MayStillLead(leader)}
	for _, replica := range slices.Concat(group.Replicas, group.Readers) {
		if holder := v.portOf(replica.Node, id); holder != nil && holder.serves && !group.IsCold(replica.Node) {
			o.holders = append(o.holders, holder)
		}
	}
	if v.Map.Nodes.IsWitness(leader.Node) { // it is handing over
		o.master = nil
	}
	o.standIn = o.master == nil || !o.led
	if o.master == nil || o.master.down && !v.inMinority() {
		o.master = v.standInFor(o)
	}
	o.master.groups = append(o.master.groups, id)
	o.master.term = max(o.master.term, leader.Term)
	return o
}

// inMinority reports whether this node reaches at most half of the cluster. It may be cut off, so it must not attract clients.
func (v *View) inMinority() bool {
	up := 0
	for _, known := range v.Roster.Members {
		if !known.Down {
			up++
		}
	}
	return 2*up <= len(v.Map.Nodes)
}

// standInFor returns a port that forwards the group's requests, or says at once why it cannot. All nodes choose the same one.
func (v *View) standInFor(o *owner) *member {
	if holder := o.preferred(); holder != nil {
		return holder
	}
	hasOtherRole := func(m *member) bool { // a replica, or a port that other nodes do not list
		return m.inRange && !slices.ContainsFunc(m.hosted, func(group uint64) bool { return v.Roster.Leader(group) == m.Node })
	}
	if others := slices.DeleteFunc(staying(v.members), hasOtherRole); len(others) > 0 {
		return others[o.group%uint64(len(others))]
	}
	return v.self
}

// nodesOf returns the master of a group, and its replicas. At the plain port, these may be the masters of other groups.
func (v *View) nodesOf(o *owner) []*member {
	nodes := []*member{o.master}
	if v.self.Cluster {
		return append(nodes, staying(o.master.replicas)...)
	}
	for _, m := range v.members {
		if m != o.master && slices.Contains(o.holders, m) {
			nodes = append(nodes, m)
		}
	}
	return nodes
}

func (v *View) addShares() {
	nodes := map[uint64][]*member{}
	for group, o := range v.owners {
		nodes[group] = v.nodesOf(o)
	}
	for slots, group := range v.ranges {
		last := len(v.shares) - 1
		if v.Map.Hash == op.RedisHash && last >= 0 && slices.Equal(v.shares[last].nodes, nodes[group]) {
			v.shares[last].last = slots.last
			continue
		}
		slots.nodes = nodes[group]
		v.shares = append(v.shares, slots)
	}
}

// ranges yields runs of slots with their groups, ascending.
func (v *View) ranges(yield func(slots share, group uint64) bool) {
	groups := v.Map.Slots
	if v.Map.Hash != op.RedisHash {
		groups = slices.Sorted(maps.Keys(v.owners))
	}
	for i, group := range groups {
		more := yield(share{first: Slots * i / len(groups), last: Slots*(i+1)/len(groups) - 1}, group)
		if !more {
			return
		}
	}
}

// addSecondMaster gives the last slot to a follower if one node leads several groups, and no other node leads any. Tools such as
// redis-benchmark refuse a cluster with one master.
func (v *View) addSecondMaster() {
	s := &v.shares[len(v.shares)-1]
	if len(v.owners) < 2 || len(s.nodes[0].groups) < len(v.owners) || len(s.nodes) == 1 {
		return
	}
	s.last--
	s.nodes[1].master = nil
	s.nodes[0].replicas = slices.DeleteFunc(s.nodes[0].replicas, func(m *member) bool { return m.master == nil })
	v.shares = append(v.shares, share{first: Slots - 1, last: Slots - 1, nodes: slices.Concat(s.nodes[1:], s.nodes[:1])})
}

// masters returns the members that have slots.
func (v *View) masters() []*member {
	return slices.DeleteFunc(slices.Clone(v.members), func(m *member) bool { return len(m.shares) == 0 })
}
