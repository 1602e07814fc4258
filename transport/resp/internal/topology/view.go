// Package topology presents the cluster as a Redis Cluster, in the replies to CLUSTER.
//
// Clients in cluster mode choose a node by Redis's slots. Ringraft has other slots, and any node
// serves any key. To spread the load, each group gets an equal range of Redis's slots, and the
// group's leader appears as their master. So clients' requests are spread like the leaders, and go
// elsewhere when a node no longer leads.
package topology

import (
	"cmp"
	"net"
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/internal/keyslot"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/peers"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Slots is the number of slots in Redis Cluster.
const Slots = keyslot.Count

// View is the cluster as clients in cluster mode see it.
type View struct {
	self    string   // the node that is asked
	members []member // those that answer and serve Redis clients, by node id
	shares  []share  // one per group, but see addSecondMaster; together all slots, ascending
}

// member is a node, at the address where Redis clients find it.
type member struct {
	node string // id
	host string
	port int
}

// share is a run of Redis's slots.
type share struct {
	first, last int
	nodes       []member // the leader, then the other replicas by node id; at least one
	led         bool     // the group has a leader; if not, another node stands for it
}

// NewView joins what nodes tell of themselves. A group of which no replica can be
// reached is shown at self, the node that is asked, which says so to whoever uses it.
func NewView(nodes []op.NodeStatus, groups []uint64, self string) (View, error) {
	slices.SortFunc(nodes, func(a, b op.NodeStatus) int { return cmp.Compare(a.Node, b.Node) })
	v := View{self: self}
	for _, n := range nodes {
		host, text, err := net.SplitHostPort(n.Redis)
		port, invalid := strconv.Atoi(text)
		if err == nil && invalid == nil { // else it has no such address, or it did not answer
			v.members = append(v.members, member{n.Node, host, port})
		}
	}
	first := peers.FirstReplicas(nodes)
	for i, group := range groups {
		s := share{first: Slots * i / len(groups), last: Slots*(i+1)/len(groups) - 1, led: first[group].Leads()}
		s.nodes = v.named(first[group].Node)
		for _, n := range nodes {
			if n.Node != first[group].Node && slices.ContainsFunc(n.Replicas, func(r op.ReplicaStatus) bool { return r.Group == group }) {
				s.nodes = append(s.nodes, v.named(n.Node)...)
			}
		}
		if len(s.nodes) == 0 {
			s.nodes = v.named(self)
		}
		if len(s.nodes) == 0 {
			return View{}, wire.Error("CLUSTERDOWN this node does not know its own address")
		}
		v.shares = append(v.shares, s)
	}
	v.addSecondMaster()
	return v, nil
}

// addSecondMaster gives the last slot to a follower if one node leads several groups, and no other node leads any. Tools such as
// redis-benchmark refuse a cluster with one master.
func (v *View) addSecondMaster() {
	if len(v.shares) < 2 || len(v.leaders()) != 1 {
		return
	}
	if s := &v.shares[len(v.shares)-1]; len(s.nodes) > 1 {
		s.last--
		v.shares = append(v.shares, share{first: Slots - 1, last: Slots - 1, nodes: slices.Concat(s.nodes[1:], s.nodes[:1]), led: s.led})
	}
}

// named returns the member with that id, if there is one.
func (v View) named(node string) []member {
	i := slices.IndexFunc(v.members, func(m member) bool { return m.node == node })
	if i < 0 {
		return nil
	}
	return v.members[i : i+1 : i+1]
}

// ledBy returns the shares that a node stands for.
func (v View) ledBy(m member) []share {
	return slices.DeleteFunc(slices.Clone(v.shares), func(s share) bool { return s.nodes[0] != m })
}

// leaders returns the members that stand for slots.
func (v View) leaders() []member {
	return slices.DeleteFunc(slices.Clone(v.members), func(m member) bool { return len(v.ledBy(m)) == 0 })
}
