package placement

import (
	"cmp"
	"slices"
)

// Child is a group that is being made from another one. It gets some of the slots of its parent.
type Child struct {
	Group    uint64    `codec:"group"`
	Replicas []Replica `codec:"replicas"`
	Slots    []SlotRun `codec:"slots"`
	// Dormant are the nodes whose replicas load no records until the split is over. That needs feature level 48.
	Dormant []string `codec:"dormant,omitempty"`
	// Cold are the nodes whose replicas stay without records afterwards, see [Group.Cold].
	Cold []string `codec:"cold,omitempty"`
}

// SlotRun is a run of slots.
type SlotRun struct {
	First uint16 `codec:"first"`
	Last  uint16 `codec:"last"`
}

// Dividing reports whether the change of the group is a split.
func (g Group) Dividing() bool { return g.Change != nil && g.Change.Child != nil }

// WithGroups sets how many groups the cluster should have. Groups never merge.
func (m Map) WithGroups(n int) (Map, error) {
	switch {
	case n < m.Groups.numWithChildren():
		return m, refuse("groups", "are %d already, and cannot be merged; to get fewer, restore a backup into a new cluster", m.Groups.numWithChildren())
	case n > MaxGroups:
		return m, refuse("groups", "is %d; the limit is %d", n, MaxGroups)
	case n != m.Wanted:
		m.Wanted = n
		m.Epoch++
	}
	return m, nil
}

// born completes a child for a change that begins: its id, its slots, and the generations of its replicas.
func (m Map) born(parent uint64, c Child) (*Child, error) {
	if m.Groups.numWithChildren() >= MaxGroups {
		return nil, refuse("groups", "are %d already, the limit", MaxGroups)
	}
	for _, g := range m.Groups {
		c.Group = max(c.Group, g.ID+1)
		if g.Dividing() {
			c.Group = max(c.Group, g.Change.Child.Group+1)
		}
	}
	c.Replicas = slices.Clone(c.Replicas)
	for i := range c.Replicas {
		c.Replicas[i].Generation = m.Epoch
	}
	c.Slots = m.Slots.half(parent, c.Group)
	if len(c.Slots) == 0 {
		return nil, refuse("group", "%d has only one slot", parent)
	}
	return &c, nil
}

// publish adds a child to the groups, with its slots. at is the index of the parent's log at which it has left. It is 0 in a
// forecast, which waits for no division.
func (m Map) publish(parent uint64, c Child, at uint64) Map {
	child := c.group()
	child.Parent, child.Since = parent, at
	m.Groups = append(slices.Clone(m.Groups), child)
	slices.SortFunc(m.Groups, func(a, b Group) int { return cmp.Compare(a.ID, b.ID) })
	m.Divided = m.Epoch + 1
	m.Slots = slices.Clone(m.Slots)
	for _, run := range c.Slots {
		for slot := int(run.First); slot <= int(run.Last); slot++ {
			m.Slots[slot] = c.Group
		}
	}
	parentAt, _ := m.Groups.find(parent)
	childAt, _ := m.Groups.find(c.Group)
	kept := int64(m.Slots.Count(parent))
	given := int64(m.Slots.Count(c.Group))
	whole := m.Groups[parentAt].Shares
	m.Groups[parentAt].Shares = whole.part(kept, kept+given)
	m.Groups[childAt].Shares = whole.part(given, kept+given)
	loans := m.Groups[parentAt].Loans
	m.Groups[parentAt].Loans = loans.part(kept, kept+given)
	m.Groups[childAt].Loans = loans.part(given, kept+given)
	m.Groups[childAt].Undivided = at != 0 && m.SharesRoom()
	return m
}

// GroupAt returns the group whose log has index, which an answer about slot has shown. That is the slot's owner, or a
// group from which the owner was split later.
func (m Map) GroupAt(slot uint16, index uint64) uint64 {
	g, _ := m.Group(m.GroupOf(slot))
	for g.Parent != noGroup && g.Parent < g.ID && index <= g.Since {
		g, _ = m.Group(g.Parent)
	}
	return g.ID
}
