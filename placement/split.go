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

// Child returns the group with an id that is being made.
func (m Map) Child(id uint64) (c Child, found bool) {
	for _, g := range m.Groups {
		if g.Dividing() && g.Change.Child.Group == id {
			return *g.Change.Child, true
		}
	}
	return c, false
}

// Dividing reports whether the change of the group is a split.
func (g Group) Dividing() bool { return g.Change != nil && g.Change.Child != nil }

// numGroups counts the groups, with those that are being made.
func (m Map) numGroups() int {
	n := len(m.Groups)
	for _, g := range m.Groups {
		if g.Dividing() {
			n++
		}
	}
	return n
}

// WithGroups sets how many groups the cluster should have. Groups never merge.
func (m Map) WithGroups(n int) (Map, error) {
	switch {
	case n < m.numGroups():
		return m, refuse("groups", "are %d already, and cannot be merged; to get fewer, restore a backup into a new cluster", m.numGroups())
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
	if m.numGroups() >= MaxGroups {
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
	c.Slots = m.half(parent, c.Group)
	if len(c.Slots) == 0 {
		return nil, refuse("group", "%d has only one slot", parent)
	}
	return &c, nil
}

// half returns the slots that a child takes from its parent: half of them, those nearest before the child's points on the ring.
func (m Map) half(parent, child uint64) (runs []SlotRun) {
	left := 0
	for _, owner := range m.Slots {
		if owner == parent {
			left++
		}
	}
	var taken []uint16
	for slot := range newRing([]uint64{child}).nearest() {
		if len(taken) == left/2 {
			break
		}
		if m.Slots[slot] == parent {
			taken = append(taken, slot)
		}
	}
	slices.Sort(taken)
	for _, slot := range taken {
		if n := len(runs); n > 0 && runs[n-1].Last+1 == slot {
			runs[n-1].Last = slot
		} else {
			runs = append(runs, SlotRun{slot, slot})
		}
	}
	return runs
}

// Kept returns a slot that a group keeps when it is divided.
func (m Map) Kept(parent Group) uint16 {
	for slot, owner := range m.Slots {
		leaves := slices.ContainsFunc(parent.Change.Child.Slots, func(r SlotRun) bool { return int(r.First) <= slot && slot <= int(r.Last) })
		if owner == parent.ID && !leaves {
			return uint16(slot)
		}
	}
	return 0 // half keeps at least one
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
	parentAt, _ := m.findGroup(parent)
	childAt, _ := m.findGroup(c.Group)
	kept := int64(m.NumSlots(parent))
	given := int64(m.NumSlots(c.Group))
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

// Descends reports whether a group is another one, or was made from it.
func (m Map) Descends(group, from uint64) bool {
	for group != from {
		g, known := m.Group(group)
		if !known || g.Parent == noGroup || g.Parent == group {
			return false
		}
		group = g.Parent
	}
	return true
}
