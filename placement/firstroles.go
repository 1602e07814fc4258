package placement

import "slices"

// This file places the replicas of a first map that has roles. The warm ones are spread like those of a map without roles, and then each
// group gets its cold ones.

// firstGroups returns n groups with so many voters each.
func firstGroups(nodes []Node, n, voters int, s Settings) ([]Group, error) {
	data := slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return n.Witness })
	if least := voters - mostCold(voters); len(data) < least {
		return nil, refuse("nodes", "%d of the %d are witnesses, but groups of %d replicas need %d data nodes: add one, or start one without --witness",
			len(nodes)-len(data), len(nodes), voters, least)
	}
	bySetting := voters - s.wantedWarm(voters)
	forZones := min(voters, countDomains(nodes, zoneOf)) - countDomains(data, zoneOf)
	forMachines := min(voters, countDomains(nodes, machineOf)) - countDomains(data, machineOf)
	cold := min(max(bySetting, voters-len(data), forZones, forMachines), mostCold(voters))
	groups := newGroups(data, n, voters-cold)
	if cold > 0 {
		addCold(groups, nodes, cold, cold > bySetting)
	}
	return groups, nil
}

// addCold gives each group cold replicas: in the emptiest domains, on the nodes with the fewest replicas, and beside the fewest of the same
// warm ones.
func addCold(groups []Group, nodes Nodes, cold int, onlyWitnesses bool) {
	t := newTally(len(nodes))
	members := make([][]int, len(groups))
	for i, g := range groups {
		for _, r := range g.Replicas {
			node, _ := nodes.find(r.Node)
			members[i] = append(members[i], node)
			t.count[node]++
		}
	}
	for i := range groups {
		g := &groups[i]
		warm := members[i]
		for range cold {
			var free []int
			for node, n := range nodes {
				if (n.Witness || !onlyWitnesses) && !slices.Contains(members[i], node) {
					free = append(free, node)
				}
			}
			node := t.best(farthestFrom(nodes, free, members[i]), warm)
			t.add(node, warm)
			members[i] = append(members[i], node)
			g.Replicas = append(g.Replicas, Replica{Node: nodes[node].ID, Generation: 1})
			g.Cold = append(g.Cold, nodes[node].ID)
		}
	}
}
