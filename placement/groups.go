package placement

import (
	"cmp"
	"slices"
)

// Groups are the groups of a cluster, ascending by ID.
type Groups []Group

func (groups Groups) find(id uint64) (int, bool) {
	return slices.BinarySearchFunc(groups, id, func(g Group, id uint64) int { return cmp.Compare(g.ID, id) })
}

func (groups Groups) ids() []uint64 {
	ids := make([]uint64, len(groups))
	for i, g := range groups {
		ids[i] = g.ID
	}
	return ids
}

// numWithChildren counts the groups, with those that are being made.
func (groups Groups) numWithChildren() int {
	n := len(groups)
	for _, g := range groups {
		if g.Dividing() {
			n++
		}
	}
	return n
}

// Child returns the group with an id that is being made.
func (groups Groups) Child(id uint64) (c Child, found bool) {
	for _, g := range groups {
		if g.Dividing() && g.Change.Child.Group == id {
			return *g.Change.Child, true
		}
	}
	return c, false
}

// Descends reports whether a group is another one, or was made from it.
func (groups Groups) Descends(group, from uint64) bool {
	for group != from {
		g, known := groups.get(group)
		if !known || g.Parent == noGroup || g.Parent == group {
			return false
		}
		group = g.Parent
	}
	return true
}

// Joining returns the replicas that a node is about to add, by group.
func (groups Groups) Joining(node string) map[uint64]Replica {
	joining := map[uint64]Replica{}
	for _, g := range groups {
		if g.Change == nil {
			continue
		}
		if g.Change.Add.Node == node {
			joining[g.ID] = g.Change.Add
		}
		if c := g.Change.Child; c != nil {
			if i := placeOf(c.Replicas, node); i >= 0 {
				joining[c.Group] = c.Replicas[i]
			}
		}
	}
	return joining
}

// namedOn returns the groups that name a replica on a node, even if its data is lost.
func (groups Groups) namedOn(node string) (ids []uint64) {
	for _, g := range groups {
		if g.on(node) >= 0 {
			ids = append(ids, g.ID)
		}
	}
	return ids
}

// otherHalf returns the group with which a group still has its limits in common, or noGroup.
func (groups Groups) otherHalf(group uint64) uint64 {
	for _, g := range groups {
		switch {
		case g.Undivided && g.ID == group:
			return g.Parent
		case g.Undivided && g.Parent == group:
			return g.ID
		}
	}
	return noGroup
}

// Undivided reports whether a group is a half of a split whose limits are not divided yet.
func (groups Groups) Undivided(group uint64) bool { return groups.otherHalf(group) != noGroup }

// HasLoans reports whether a group has a loan.
func (groups Groups) HasLoans() bool {
	return slices.ContainsFunc(groups, func(g Group) bool { return g.Loans != nil })
}

// loansOf returns the stored loans of a group, which the caller must not change.
func (groups Groups) loansOf(group uint64) Shares {
	g, _ := groups.get(group)
	if g.Loans == nil {
		return Shares{}
	}
	return *g.Loans
}

// quotaShare returns a group's share of a quota. even is the result of evenShares.
func (groups Groups) quotaShare(group uint64, prefix string, even map[uint64]int64) int64 {
	g, _ := groups.get(group)
	if g.Shares == nil {
		return even[group]
	}
	return cmp.Or(g.Shares.Quotas[prefix], even[group])
}

// get returns the group with an id.
func (groups Groups) get(id uint64) (Group, bool) {
	i, found := groups.find(id)
	if !found {
		return Group{}, false
	}
	return groups[i], true
}
