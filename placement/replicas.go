package placement

import (
	"cmp"
	"math"
	"slices"
)

// This file places the replicas of a first map. Groups and nodes are indices. The outcome depends on the numbers and the failure domains alone.
//
// A group is in as many zones and machines as possible. Without these, no two nodes differ by more than one replica, nor by more than one
// group that prefers them.

// orderByPreference sorts the members of each group. Second preferences are such that the groups of a node that fails even out with those
// that the others lead already.
func orderByPreference(members [][]int, nodes int) {
	led := preferLeaders(members, nodes)
	if len(members[0]) == 1 {
		return
	}
	for failed := range nodes {
		preferSuccessors(members, failed, led)
	}
}

// chooseMembers gives each group the nodes with the fewest replicas. It takes the copyset of an earlier group if that is as good.
// Otherwise it prefers nodes that share many groups already.
func chooseMembers(groups int, nodes []Node, replicas int) [][]int {
	n := len(nodes)
	t := newTally(n)
	located := slices.ContainsFunc(nodes, func(n Node) bool { return n.Zone != "" || n.Machine != "" })
	members := make([][]int, groups)
	for g := range members {
		free := make([]int, n)
		for node := range free {
			free[node] = node
		}
		for range replicas {
			options := free
			if located {
				options = farthestFrom(nodes, free, members[g])
				options = t.inIdlest(zoneOf, nodes, options)
				options = t.inIdlest(machineOf, nodes, options)
			}
			node := t.closest(options, members[g])
			members[g] = append(members[g], node)
			free = slices.DeleteFunc(free, func(f int) bool { return f == node })
		}
		members[g] = t.reuse(nodes, members[:g], members[g])
		for _, node := range members[g] {
			t.add(node, members[g])
		}
	}
	return members
}

// reuse returns the first earlier copyset that is as good as the chosen one, or else that.
func (t tally) reuse(nodes []Node, earlier [][]int, chosen []int) []int {
	most, near := t.rate(nodes, chosen)
	for _, set := range earlier {
		if t.count[set[0]] > most[len(most)-1] { // saves the rest
			continue
		}
		counts, closeness := t.rate(nodes, set)
		if closeness <= near && slices.Equal(counts, most) {
			return slices.Clone(set)
		}
	}
	return chosen
}

// rate returns the counts of some nodes in rising order, and the sum of their closeness.
func (t tally) rate(nodes []Node, set []int) (counts []int, near int) {
	for i, node := range set {
		counts = append(counts, t.count[node])
		for _, other := range set[:i] {
			near += closeness(&nodes[node], &nodes[other])
		}
	}
	slices.Sort(counts)
	return counts, near
}

// farthestFrom returns the free nodes that are least close to the members.
func farthestFrom(nodes []Node, free, members []int) []int {
	ratings := make([]int, len(nodes))
	lowest := math.MaxInt
	for _, node := range free {
		for _, member := range members {
			ratings[node] += closeness(&nodes[node], &nodes[member])
		}
		lowest = min(lowest, ratings[node])
	}
	return slices.DeleteFunc(slices.Clone(free), func(node int) bool { return ratings[node] > lowest })
}

// inIdlest returns the options in the domains that have the most nodes with the fewest replicas. Otherwise the last of those could all be
// in one domain, and a group can take only one of them.
func (t tally) inIdlest(d domain, nodes []Node, options []int) []int {
	fewest := t.count[t.best(options, nil)]
	idle := map[string]int{}
	most := 0
	for _, node := range options {
		if t.count[node] == fewest {
			idle[d(nodes[node])]++
			most = max(most, idle[d(nodes[node])])
		}
	}
	return slices.DeleteFunc(options, func(node int) bool { return idle[d(nodes[node])] < most })
}

// preferLeaders puts one member of each group first, so that no node is first in
// two groups more than another, and in groups whose other members are as mixed as
// can be. It returns in how many groups each node is first.
func preferLeaders(members [][]int, n int) (led []int) {
	t := newTally(n)
	leaders := make([]int, len(members))
	for g, m := range members {
		leaders[g] = t.best(m, m)
		t.add(leaders[g], m)
	}
	balance(members, leaders, t.count)
	for g, m := range members {
		toFront(m, slices.Index(m, leaders[g]))
	}
	return t.count
}

// preferSuccessors puts a member second in each group that the node failed leads,
// so that the others, which lead what led says, end up even.
func preferSuccessors(members [][]int, failed int, led []int) {
	var followers [][]int
	var successors []int
	load := slices.Clone(led)
	for _, m := range members {
		if m[0] == failed {
			followers = append(followers, m[1:])
			successors = append(successors, m[1])
			load[m[1]]++
		}
	}
	balance(followers, successors, load)
	for i, f := range followers {
		toFront(f, slices.Index(f, successors[i]))
	}
}

// tally counts how often each node was chosen, and beside which others. A node may
// stand beside itself: that weighs the same for all that were chosen equally often.
type tally struct {
	count  []int
	beside [][]int
}

func newTally(n int) tally {
	t := tally{count: make([]int, n), beside: make([][]int, n)}
	for node := range t.beside {
		t.beside[node] = make([]int, n)
	}
	return t
}

// best returns the option chosen least often, among equals the one least often
// beside the others, among equals the first.
func (t tally) best(options, others []int) int {
	best, bestMeetings := options[0], t.meetings(options[0], others)
	for _, node := range options[1:] {
		meetings := t.meetings(node, others)
		if t.count[node] < t.count[best] || t.count[node] == t.count[best] && meetings < bestMeetings {
			best, bestMeetings = node, meetings
		}
	}
	return best
}

// closest is best, but prefers the option most often beside the others.
func (t tally) closest(options, others []int) int {
	return slices.MinFunc(options, func(a, b int) int {
		return cmp.Or(t.count[a]-t.count[b], t.meetings(b, others)-t.meetings(a, others))
	})
}

func (t tally) meetings(node int, others []int) int {
	sum := 0
	for _, other := range others {
		sum += t.beside[node][other]
	}
	return sum
}

func (t tally) add(node int, others []int) {
	t.count[node]++
	for _, other := range others {
		t.beside[node][other]++
	}
}
