package placement

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/op/compat"
)

// The groups of a copyset prefer one leader, so that they share its syncs and messages. Package fitness spreads them while that node is
// short of processors. See docs/decisions/0127-copysets.md.

// SharesLeaders reports whether the cluster chooses the preferred leaders by copyset. If all data nodes hold all groups, they stay as
// they were formed, see [Map.WithOneLeader].
func (m Map) SharesLeaders() bool {
	return compat.At(m.FeatureLevel).Copysets && m.Nodes.numData() > m.fewestWarmCopies()
}

// leaderSet is the groups that have their warm replicas on the same nodes.
type leaderSet struct {
	groups []Group
	leader string
}

// SharedLeaders returns the replicas that should become preferred leaders, so that each copyset has one. Sets that overlap get different
// ones where that is more even.
func (m Map) SharedLeaders() (preferred []Site) {
	if !m.SharesLeaders() {
		return nil
	}
	sets := m.leaderSets()
	led := map[string]int{}
	for _, s := range sets {
		led[s.leader] += len(s.groups)
	}
	for moved := true; moved; { // each move lowers the sum of the squares
		moved = false
		for _, s := range sets {
			idlest := slices.MinFunc(s.groups[0].Warm(), func(a, b string) int { return cmp.Compare(led[a], led[b]) })
			if led[idlest]+len(s.groups) < led[s.leader] {
				led[s.leader] -= len(s.groups)
				led[idlest] += len(s.groups)
				s.leader = idlest
				moved = true
			}
		}
	}
	for _, s := range sets {
		for _, g := range s.groups {
			if g.Warm()[0] != s.leader {
				preferred = append(preferred, Site{g.ID, s.leader})
			}
		}
	}
	return preferred
}

// leaderSets gives each set the leader that most of its groups prefer.
func (m Map) leaderSets() (sets []*leaderSet) {
	byNodes := map[string]*leaderSet{}
	for _, g := range m.Groups {
		nodes := strings.Join(slices.Sorted(slices.Values(g.Warm())), " ")
		if byNodes[nodes] == nil {
			byNodes[nodes] = new(leaderSet)
			sets = append(sets, byNodes[nodes])
		}
		byNodes[nodes].groups = append(byNodes[nodes].groups, g)
	}
	for _, s := range sets {
		votes := map[string]int{}
		for _, g := range s.groups {
			votes[g.Warm()[0]]++
		}
		s.leader = slices.MaxFunc(s.groups[0].Warm(), func(a, b string) int { return cmp.Compare(votes[a], votes[b]) })
	}
	return sets
}

// WithLeaders is WithPreferred for warm replicas of this map.
func (m Map) WithLeaders(preferred []Site) Map {
	for _, s := range preferred {
		m, _ = m.WithPreferred(s.Group, s.Node) // it refuses no warm replica
	}
	return m
}

// Senders returns the replicas that should become preferred leaders, because a leader sends the data to a new replica. So all other members
// of a copyset send the replicas of a node that is lost or leaves.
func (pl Planner) Senders() (preferred []Site) {
	if !pl.cluster.SharesLeaders() || pl.cluster.Settings.Unbalanced != 0 {
		return nil
	}
	p := newRound(pl.cluster, pl.report)
	var groups []*hostedGroup
	var candidates [][]int
	var senders []int
	sending := make([]int, len(p.hosts))
	for i := range p.hosted {
		g := &p.hosted[i]
		switch {
		case g.source < 0:
		case g.changes:
			sending[g.source]++
		case p.needsCopy(g):
			groups = append(groups, g)
			candidates = append(candidates, p.possibleSenders(g))
			senders = append(senders, g.source)
			sending[g.source]++
		}
	}
	balance(candidates, senders, sending)
	for i, g := range groups {
		if senders[i] != g.source {
			preferred = append(preferred, Site{g.ID, p.hosts[senders[i]].ID})
		}
	}
	return preferred
}

// needsCopy reports whether a replica of a group is lost, or must leave its node.
func (p *round) needsCopy(g *hostedGroup) bool {
	for place, r := range g.Replicas {
		if p.Nodes.gone(r) || p.Broken[Site{g.ID, r.Node}] || p.hosts[g.nodes[place]].State == Leaving {
			return true
		}
	}
	return false
}

func (p *round) possibleSenders(g *hostedGroup) (nodes []int) {
	for _, place := range p.sound(g.Group) {
		if node := g.nodes[place]; !g.cold[place] && p.hosts[node].takesWarm() {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// wantedLeaders returns how many groups cluster clients need to use all nodes under load, or 0. A cluster that has not grown keeps the
// groups that it was formed with.
func (p *round) wantedLeaders() (leaders int) {
	grown := slices.ContainsFunc(p.Nodes, func(n Node) bool { return n.Joined != 0 })
	if !p.ClusterPort || p.Standalone || !grown || p.Settings.Unbalanced != 0 {
		return 0
	}
	for _, n := range p.hosts {
		if n.takesWarm() {
			leaders++
		}
	}
	if leaders <= p.fewestWarm {
		return 0
	}
	return leaders
}

// splitForLeaders is for a cluster that has enough groups, but a copyset with fewer groups than nodes.
func (p *round) splitForLeaders() {
	if p.wantedLeaders() == 0 || !p.maySplitUnasked() || !p.onlyGathers() || p.anyChanges() || len(p.Groups) >= p.mostGroups(p.Nodes.numData()) {
		return
	}
	led := p.spreadLeaders()
	for i, n := range p.hosts {
		if n.takesWarm() && n.warm > 0 && led[i] == 0 {
			p.split(forLeaders)
			return
		}
	}
}

// spreadLeaders returns how many groups each node leads if they are as even as the replicas allow.
func (m Map) spreadLeaders() (led []int) {
	voters := make([][]int, len(m.Groups))
	leaders := make([]int, len(m.Groups))
	led = make([]int, len(m.Nodes))
	for i, g := range m.Groups {
		for _, id := range g.Warm() {
			node, _ := m.Nodes.find(id)
			voters[i] = append(voters[i], node)
		}
		leaders[i] = voters[i][0]
		led[leaders[i]]++
	}
	balance(voters, leaders, led)
	return led
}

const forLeaders = "a node could lead no group"
