package placement

import "slices"

// This file places the replicas of a first map that has roles. With witnesses, the warm ones are placed first, and then each group gets
// its cold ones. Without, the members of a copyset take turns at being cold.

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
	if cold > 0 && len(data) == len(nodes) {
		return groupsWithRoles(nodes, n, voters, cold), nil
	}
	groups := newGroups(data, n, voters-cold)
	if cold > 0 {
		addCold(groups, nodes, cold, cold > bySetting)
	}
	return groups, nil
}

// groupsWithRoles is for nodes that can all hold warm replicas.
func groupsWithRoles(nodes []Node, n, voters, cold int) []Group {
	members := chooseMembers(n, nodes, voters)
	warm := make([][]int, n)
	relief := make([]int, len(nodes)) // minus the number of warm replicas
	for g, m := range members {
		warm[g] = slices.Clone(m)
		for _, node := range m {
			relief[node]--
		}
	}
	for range cold {
		coolOneEach(nodes, warm, relief)
	}
	orderByPreference(warm, len(nodes))
	groups := groupsOn(nodes, warm)
	for g, m := range members {
		for _, node := range m {
			if !slices.Contains(warm[g], node) {
				groups[g].addCold(nodes[node].ID)
			}
		}
	}
	return groups
}

// coolOneEach takes a node out of each group's warm ones, so that the nodes have as even a number of warm replicas as their domains allow.
func coolOneEach(nodes []Node, warm [][]int, relief []int) {
	candidates := make([][]int, len(warm))
	cooled := make([]int, len(warm))
	for g, m := range warm {
		candidates[g] = mostCrowded(nodes, m)
		slices.Reverse(candidates[g]) // the first nodes stay warm if that is as good
		cooled[g] = slices.MinFunc(candidates[g], func(a, b int) int { return relief[a] - relief[b] })
		relief[cooled[g]]++
	}
	balance(candidates, cooled, relief)
	for g := range warm {
		warm[g] = slices.DeleteFunc(warm[g], func(node int) bool { return node == cooled[g] })
	}
}

// mostCrowded returns the members that are closest to the others.
func mostCrowded(nodes []Node, members []int) []int {
	ratings := map[int]int{}
	highest := 0
	for _, node := range members {
		for _, other := range members {
			if other != node {
				ratings[node] += closeness(&nodes[node], &nodes[other])
			}
		}
		highest = max(highest, ratings[node])
	}
	return slices.DeleteFunc(slices.Clone(members), func(node int) bool { return ratings[node] < highest })
}

func (g *Group) addCold(node string) {
	g.Replicas = append(g.Replicas, Replica{Node: node, Generation: 1})
	g.Cold = append(g.Cold, node)
}

// addCold gives each group cold replicas: in the emptiest domains, on the nodes with the fewest replicas, and beside the same warm
// ones as before.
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
			node := t.closest(farthestFrom(nodes, free, members[i]), warm)
			t.add(node, warm)
			members[i] = append(members[i], node)
			g.addCold(nodes[node].ID)
		}
	}
}
