package placement

import (
	"maps"
	"slices"
)

// EvenLeaders returns the replicas that should become preferred leaders, so that the nodes lead as evenly as their replicas allow.
// Moves and splits even out only memory. It returns none if all data nodes hold all groups, see [Map.WithOneLeader].
func (m Map) EvenLeaders() (preferred []Site) {
	if m.Nodes.numData() <= m.fewestWarmCopies() {
		return nil
	}
	voters := make([][]int, len(m.Groups))
	leaders := make([]int, len(m.Groups))
	led := make([]int, len(m.Nodes))
	for i, g := range m.Groups {
		for _, id := range g.Warm() {
			node, _ := m.Nodes.find(id)
			voters[i] = append(voters[i], node)
		}
		leaders[i] = voters[i][0]
		led[leaders[i]]++
	}
	balance(voters, leaders, led)
	for i, g := range m.Groups {
		if leaders[i] != voters[i][0] {
			preferred = append(preferred, Site{g.ID, m.Nodes[leaders[i]].ID})
		}
	}
	return preferred
}

// wantedLeaders returns how many groups cluster clients need to use all nodes, or 0. A cluster that has not grown keeps the groups that it
// was formed with.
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
	leaders := make(map[uint64]string, len(p.Groups))
	for _, g := range p.Groups {
		leaders[g.ID] = g.Replicas[0].Node
	}
	for _, preferred := range p.EvenLeaders() {
		leaders[preferred.Group] = preferred.Node
	}
	leading := slices.Collect(maps.Values(leaders))
	isIdle := func(n host) bool { return n.takesWarm() && n.warm > 0 && !slices.Contains(leading, n.ID) }
	if slices.ContainsFunc(p.hosts, isIdle) {
		p.split(forLeaders)
	}
}

const forLeaders = "a node would lead no group"
