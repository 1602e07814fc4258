package portrange

import (
	"slices"

	"github.com/ringraft/ringraft/placement"
)

// Table has a group for each port of a range, or 0 if the port was never used. A group that has left the node stays until its port is
// needed. The table of a single port is empty. A table never changes.
type Table []uint64

// With returns a table with ports for a node's groups, as far as there are any. It takes unused ports first, since clients may still
// remember the others.
func (t Table) With(groups []uint64) Table {
	next := slices.Clone(t)
	for _, group := range groups {
		if slices.Contains(next, group) {
			continue
		}
		free := slices.Index(next, 0)
		if free < 0 {
			free = slices.IndexFunc(next, func(former uint64) bool { return !slices.Contains(groups, former) })
		}
		if free < 0 {
			break
		}
		next[free] = group
	}
	return next
}

// IndexOf returns the position of a group's port in the range. Groups without a port share the last one.
func (t Table) IndexOf(group uint64) int {
	index := slices.Index(t, group)
	if index < 0 {
		return max(len(t)-1, 0)
	}
	return index
}

// GroupsByNode returns the groups that need a port at each node, ascending. A replica gets its port while it is being added.
func GroupsByNode(m *placement.Map) map[string][]uint64 {
	groups := map[string][]uint64{}
	for _, g := range m.Groups {
		for _, replica := range g.Members() {
			groups[replica.Node] = append(groups[replica.Node], g.ID)
		}
		if g.Change == nil || g.Change.Add.Node == "" {
			continue
		}
		added := g.Change.Add.Node
		if !slices.Contains(groups[added], g.ID) {
			groups[added] = append(groups[added], g.ID)
		}
	}
	return groups
}
