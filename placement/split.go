package placement

import (
	"cmp"
	"fmt"
	"slices"
)

// levelSplits is the feature level from which on groups can be divided, see op.Splits.
const levelSplits = 9

// Child is a group that is being made from another one. It gets some of the slots of its parent.
type Child struct {
	Group    uint64    `codec:"group"`
	Replicas []Replica `codec:"replicas"`
	Slots    []SlotRun `codec:"slots"`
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

// publish adds a child to the groups, with its slots. at is the index of the parent's log at which it has left.
func (m Map) publish(parent uint64, c Child, at uint64) Map {
	m.Groups = append(slices.Clone(m.Groups), Group{ID: c.Group, Replicas: c.Replicas, Parent: parent, Since: at})
	slices.SortFunc(m.Groups, func(a, b Group) int { return cmp.Compare(a.ID, b.ID) })
	m.Divided = m.Epoch + 1
	m.Slots = slices.Clone(m.Slots)
	for _, run := range c.Slots {
		for slot := int(run.First); slot <= int(run.Last); slot++ {
			m.Slots[slot] = c.Group
		}
	}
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

// divide makes another group if there should be more: as many as were asked for, and so many that each node can have a
// replica. It returns false if it did nothing.
func (p *planner) divide() bool {
	why, groups, members := "", p.numGroups()+len(p.found), 0
	for _, n := range p.Nodes {
		if n.State == Member {
			members++
		}
	}
	switch {
	case groups < p.Wanted:
		why = fmt.Sprintf("target: %d groups", p.Wanted)
	case groups*p.WantedCopies() < members:
		why = "a node would have no replica"
	default:
		return false
	}
	return p.split(why)
}

// split proposes to divide the largest group. It returns false if that is not possible now.
func (p *planner) split(why string) bool {
	if p.FeatureLevel < levelSplits || p.numGroups()+len(p.found) >= MaxGroups || p.room <= 0 || p.Restoring != 0 {
		return false
	}
	parent := p.largest()
	if parent == nil {
		return false
	}
	if p.busy(parent) {
		p.waiting = true
		return false
	}
	child := &hostedGroup{bytes: parent.bytes, weight: parent.weight / 2} // it begins with all of the parent's data
	for _, home := range parent.nodes {
		if to := p.birthplace(parent, child, home); to >= 0 {
			child.nodes = append(child.nodes, to)
		}
	}
	if len(child.nodes) < len(parent.Replicas) {
		return false // some nodes are busy, away or full
	}
	slices.SortStableFunc(child.nodes, func(a, b int) int { return cmp.Compare(p.hosts[a].leads, p.hosts[b].leads) })
	c := Change{Child: &Child{}, Why: why}
	for _, n := range child.nodes {
		c.Child.Replicas = append(c.Child.Replicas, Replica{Node: p.hosts[n].ID})
	}
	p.found = append(p.found, Proposal{parent.ID, c})
	p.startSplit(parent, child.nodes)
	return true
}

// birthplace returns the node for a replica of a child, or -1. With automatic limits, it is home, a node of the parent. So no node gets more
// slots, and no limit falls. The child may move later.
func (p *planner) birthplace(parent, child *hostedGroup, home int) int {
	switch n := &p.hosts[home]; {
	case p.space == nil:
		return p.best(child, -1, true)
	case n.fit && !n.takes && p.space.canCopy(home, parent.ID):
		return home
	}
	return -1
}

// startSplit counts a split as done. But its nodes have work with it.
func (p *planner) startSplit(parent *hostedGroup, nodes []int) {
	half := &hostedGroup{bytes: parent.bytes / 2, weight: max(parent.weight/2, lightest)}
	for place, n := range parent.nodes {
		p.count(parent, place, n, -1)
		p.count(half, place, n, 1)
	}
	for place, n := range nodes {
		p.count(half, place, n, 1)
		p.hosts[n].takes = true
	}
	p.startSending(parent)
}

// largest returns the group with the most slots that can be divided now, or nil.
func (p *planner) largest() (g *hostedGroup) {
	slots, most := map[uint64]int{}, 1
	for _, owner := range p.Slots {
		slots[owner]++
	}
	for i := range p.hosted {
		if other := &p.hosted[i]; slots[other.ID] > most && !other.changes && other.source >= 0 {
			g, most = other, slots[other.ID]
		}
	}
	return g
}
