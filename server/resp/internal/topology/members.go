package topology

import (
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/portrange"
	"github.com/ringraft/ringraft/placement/roster"
)

// This file decides which ports are listed as nodes of a Redis Cluster, and which of them as replicas.

// Port names a port of a node.
type Port struct {
	Node    string
	Cluster bool // it is not the plain port
	Index   int  // in the range of cluster ports
}

// ID returns the port's id as a node of a Redis Cluster.
func (p Port) ID() string {
	if p.Index == 0 {
		return ID(p.Node)
	}
	return ID(fmt.Sprint(p.Node, " port ", p.Index))
}

// member is a port, which clients take for a node.
type member struct {
	Port
	id, host, zone string
	number         int
	inRange        bool
	hosted         []uint64 // the groups whose replicas have this port

	down    bool // no node reaches it
	serves  bool // this node and all leaders reach it, and its port is not blocked
	leaving bool // its node is not to stay in the cluster
	stays   bool // it serves, and neither starts, stops nor leaves, and is no witness

	groups   []uint64  // of which it is the master
	term     uint64    // the highest of these
	shares   []share   // their slots
	master   *member   // nil unless it has the role of a replica
	replicas []*member // of a master
}

// dedicated reports whether the port belongs to one replica.
func (m *member) dedicated() bool { return m.inRange && len(m.hosted) == 1 }

// addMembers leaves out witnesses. One lists only itself, as CLUSTER NODES requires.
func (v *View) addMembers(self Port) {
	hosted := portrange.GroupsByNode(v.Map)
	for _, node := range v.Map.Nodes {
		if !node.Witness || node.ID == self.Node {
			v.addPorts(node, hosted[node.ID], self)
		}
	}
	if _, isMember := v.Map.Node(self.Node); !isMember && self.Cluster { // a removed node redirects until it exits
		v.addPorts(placement.Node{ID: self.Node, State: placement.Leaving}, nil, self)
	}
}

func (v *View) addPorts(node placement.Node, hosted []uint64, self Port) {
	known := v.Roster.Members[node.ID]
	address := known.Redis
	kind := roster.RedisPort
	var table portrange.Table
	if self.Cluster {
		address = known.RedisCluster
		kind = roster.ClusterPort
		table = known.Ports.With(hosted)
	}
	host, digits, _ := net.SplitHostPort(address) // Atoi fails too
	first, err := strconv.Atoi(digits)
	if err != nil || known.Down && !known.Running && !self.Cluster {
		return
	}
	byIndex := make([][]uint64, max(len(table), 1))
	for _, group := range hosted {
		index := table.IndexOf(group)
		byIndex[index] = append(byIndex[index], group)
	}
	for index, groups := range byIndex {
		port := Port{Node: node.ID, Cluster: self.Cluster, Index: index}
		if len(table) > 0 && (len(groups) == 0 || node.Witness) && port != self {
			continue
		}
		m := &member{Port: port, id: port.ID(), host: host, zone: node.Zone, number: first + index, inRange: len(table) > 0, hosted: groups}
		m.down = known.Down && !known.Running
		m.serves = known.Serves(kind)
		m.leaving = node.State != placement.Member
		m.stays = known.Ready && m.serves && !m.leaving && !node.Witness
		v.members = append(v.members, m)
		v.byNode[node.ID] = append(v.byNode[node.ID], m)
		if port == self {
			v.self = m
		}
	}
}

// portOf returns the port of a node that serves a group, or nil.
func (v *View) portOf(node string, group uint64) *member {
	for _, m := range v.byNode[node] {
		if !m.inRange || slices.Contains(m.hosted, group) {
			return m
		}
	}
	return nil
}

// addReplicas follows the choice of masters. It removes the dedicated ports that have no role, and those of followers that leave.
func (v *View) addReplicas() {
	var listed []*member
	for _, m := range v.members {
		m.master = v.masterOf(m)
		if m.dedicated() && m != v.self && len(m.groups) == 0 && (m.master == nil || m.leaving) {
			continue
		}
		listed = append(listed, m)
		if m.master != nil {
			m.master.replicas = append(m.master.replicas, m)
		}
	}
	v.members = listed
}

// masterOf returns the master whose replica a port is, or nil. A shared cluster port is one only if it holds all keys, and one master has
// them all. Where leaders are spread, each node is going to lead after some failure or split.
func (v *View) masterOf(m *member) *member {
	switch {
	case len(m.groups) > 0:
		return nil
	case m.dedicated():
		return v.masterOfReplica(m)
	case m.Cluster && (!m.stays || v.isGoingToLead(m)):
		return nil
	}
	for _, master := range v.members {
		held := 0
		for _, group := range master.groups {
			if slices.Contains(v.owners[group].holders, m) {
				held++
			}
		}
		if held > 0 && (held == len(v.owners) || !m.Cluster) {
			return master
		}
	}
	return nil
}

// masterOfReplica keeps the role of a dedicated port while its node restarts. If its master has further groups, it forwards their reads.
func (v *View) masterOfReplica(m *member) *member {
	group, _ := v.Map.Group(m.hosted[0])
	_, isMember := group.Member(m.Node)
	o := v.owners[group.ID]
	if o == nil || !isMember || group.IsCold(m.Node) {
		return nil
	}
	return o.master
}

// isGoingToLead reports whether a port of several groups is the preferred leader of one. In Redis Cluster, a replica only ever takes all
// slots of its own master.
func (v *View) isGoingToLead(m *member) bool {
	return len(m.hosted) > 1 && slices.ContainsFunc(m.hosted, func(group uint64) bool {
		o := v.owners[group]
		return o != nil && o.preferred() == m && !o.master.down // it stays master only in the view of a minority
	})
}

// staying returns the ports that should get clients.
func staying(ports []*member) []*member {
	return slices.DeleteFunc(slices.Clone(ports), func(m *member) bool { return !m.stays })
}
