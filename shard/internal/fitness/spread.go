package fitness

import (
	"slices"

	"github.com/ringraft/ringraft/placement"
)

// A node that is short of processors deals out the groups that prefer it: it keeps the first, gives the second to another node of
// that group, and so on. All nodes compute that from the map and the roster. It depends on the load of no other node, so no group is handed back.

// Preference returns the nodes that may lead a group, the preferred one first. Ranks come before this order.
func (r Ranking) Preference(placed placement.Group) []string {
	warm := placed.Warm()
	if r.fitness == nil || !slices.ContainsFunc(warm, func(node string) bool { return r.fitness(node).Spreads }) {
		return warm
	}
	best := r.bestOf(placed)
	if len(best) == 0 || !r.fitness(best[0]).Spreads {
		return warm
	}
	turn := slices.IndexFunc(r.groupsOf(best[0]), func(g placement.Group) bool { return g.ID == placed.ID })
	leader := dealtTo(best, max(turn, 0))
	others := slices.DeleteFunc(slices.Clone(warm), func(node string) bool { return node == leader })
	return slices.Insert(others, 0, leader)
}

// dealtTo returns the node for a turn. The groups of a copyset differ in their second preference, so the other nodes go by name.
func dealtTo(best []string, turn int) string {
	inTurn := slices.Concat(best[:1], slices.Sorted(slices.Values(best[1:])))
	return inTurn[turn%len(inTurn)]
}

// bestOf returns the running nodes of a group that have its best rank, in the order of the map.
func (r Ranking) bestOf(placed placement.Group) []string {
	r = r.Agreed()
	nodes := r.Sorted(slices.DeleteFunc(slices.Clone(placed.Warm()), func(node string) bool { return !r.running(node) }))
	worse := slices.IndexFunc(nodes, func(node string) bool { return r.of(node) != r.of(nodes[0]) })
	if worse >= 0 {
		return nodes[:worse]
	}
	return nodes
}

// groupsOf returns the groups that a node leads unless it spreads them.
func (r Ranking) groupsOf(node string) (groups []placement.Group) {
	for _, g := range r.cluster.Groups {
		if !slices.Contains(g.Warm(), node) {
			continue
		}
		if best := r.bestOf(g); len(best) > 0 && best[0] == node {
			groups = append(groups, g)
		}
	}
	return groups
}

// spreadTargets returns the nodes that would get groups if this one spread them.
func (r Ranking) spreadTargets() (nodes []string) {
	if !r.cluster.SharesLeaders() {
		return nil
	}
	for turn, g := range r.groupsOf(r.self) {
		if leader := dealtTo(r.bestOf(g), turn); leader != r.self && !slices.Contains(nodes, leader) {
			nodes = append(nodes, leader)
		}
	}
	return nodes
}
