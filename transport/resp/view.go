package resp

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Clients in cluster mode choose a node by Redis's slots. Ringraft has other slots, and any node
// serves any key. To spread the load, each group gets an equal range of Redis's slots, and the
// group's leader appears as their master. So clients' requests are spread like the leaders, and go
// elsewhere when a node no longer leads.

// viewLife is how long a node shows the same view before it asks the other nodes again. After a
// failover, many clients ask at once.
const viewLife = 100 * time.Millisecond

// view is the cluster as clients in cluster mode see it.
type view struct {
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

// look returns the cluster's view, which is viewLife old at most. Those who look at the
// same time wait for one question to the nodes.
func (s *Server) look() (view, error) {
	s.viewing.Lock()
	defer s.viewing.Unlock()
	if s.viewed.IsZero() || time.Since(s.viewed) > viewLife {
		ctx, cancel := context.WithTimeout(s.ctx, s.cfg.CommandTimeout)
		defer cancel()
		var nodes []op.NodeStatus
		if nodes, s.viewErr = s.statuses(ctx, true); s.viewErr == nil {
			s.view, s.viewErr = newView(nodes, s.groups(), s.cfg.Node.ID())
		}
		s.viewed = time.Now()
	}
	return s.view, s.viewErr
}

// statuses returns what this node tells of itself, or all do; one that does not answer is down.
func (s *Server) statuses(ctx context.Context, all bool) (nodes []op.NodeStatus, err error) {
	res := s.cfg.Cluster.Do(ctx, op.Status{All: all}, caller.Options{User: access.System})
	if res.Err != nil {
		return nil, wire.ErrorOf(res.Err)
	}
	if err := op.DecodeDetail(res.Detail, &nodes); err != nil {
		return nil, wire.Error("ERR the nodes' status is damaged: " + err.Error())
	}
	return nodes, nil
}

// groups returns the groups that own slots, ascending.
func (s *Server) groups() []uint64 {
	owners, m := map[uint64]bool{}, s.cfg.Cluster.Map()
	for slot := range op.Slots {
		owners[m.GroupOf(uint16(slot))] = true
	}
	return slices.Sorted(maps.Keys(owners))
}

// newView joins what nodes tell of themselves. A group of which no replica can be
// reached is shown at self, the node that is asked, which says so to whoever uses it.
func newView(nodes []op.NodeStatus, groups []uint64, self string) (view, error) {
	slices.SortFunc(nodes, func(a, b op.NodeStatus) int { return cmp.Compare(a.Node, b.Node) })
	v := view{}
	for _, n := range nodes {
		host, text, err := net.SplitHostPort(n.Redis)
		port, invalid := strconv.Atoi(text)
		if err == nil && invalid == nil { // else it has no such address, or it did not answer
			v.members = append(v.members, member{n.Node, host, port})
		}
	}
	first := firstReplicas(nodes)
	for i, group := range groups {
		s := share{first: redisSlots * i / len(groups), last: redisSlots*(i+1)/len(groups) - 1, led: first[group].Role == "leader"}
		s.nodes = v.named(first[group].node)
		for _, n := range nodes {
			if n.Node != first[group].node && slices.ContainsFunc(n.Replicas, func(r op.ReplicaStatus) bool { return r.Group == group }) {
				s.nodes = append(s.nodes, v.named(n.Node)...)
			}
		}
		if len(s.nodes) == 0 {
			s.nodes = v.named(self)
		}
		if len(s.nodes) == 0 {
			return view{}, wire.Error("CLUSTERDOWN this node does not know its own address")
		}
		v.shares = append(v.shares, s)
	}
	v.addSecondMaster()
	return v, nil
}

// addSecondMaster gives the last slot to a follower if one node leads several groups, and no other node leads any. Tools such as
// redis-benchmark refuse a cluster with one master.
func (v *view) addSecondMaster() {
	if len(v.shares) < 2 || len(v.leaders()) != 1 {
		return
	}
	if s := &v.shares[len(v.shares)-1]; len(s.nodes) > 1 {
		s.last--
		v.shares = append(v.shares, share{first: redisSlots - 1, last: redisSlots - 1, nodes: slices.Concat(s.nodes[1:], s.nodes[:1]), led: s.led})
	}
}

// replica is the status of a replica, with its node.
type replica struct {
	op.ReplicaStatus
	node            string
	countsDatabases bool
}

// firstReplicas returns the leader of each group. If a group has none, it returns the most recent
// replica.
func firstReplicas(nodes []op.NodeStatus) map[uint64]replica {
	first := map[uint64]replica{}
	for _, n := range nodes {
		for _, r := range n.Replicas {
			if old, known := first[r.Group]; !known || ahead(r, old.ReplicaStatus) {
				first[r.Group] = replica{r, n.Node, n.CountsDatabases}
			}
		}
	}
	return first
}

func ahead(a, b op.ReplicaStatus) bool {
	if lead := a.Role == "leader"; lead != (b.Role == "leader") {
		return lead
	}
	return a.Term > b.Term || a.Term == b.Term && a.Applied > b.Applied
}

// named returns the member with that id, if there is one.
func (v view) named(node string) []member {
	i := slices.IndexFunc(v.members, func(m member) bool { return m.node == node })
	if i < 0 {
		return nil
	}
	return v.members[i : i+1 : i+1]
}

// ledBy returns the shares that a node stands for.
func (v view) ledBy(m member) []share {
	return slices.DeleteFunc(slices.Clone(v.shares), func(s share) bool { return s.nodes[0] != m })
}

// leaders returns the members that stand for slots.
func (v view) leaders() []member {
	return slices.DeleteFunc(slices.Clone(v.members), func(m member) bool { return len(v.ledBy(m)) == 0 })
}
