package placement

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// Check refuses a map that contradicts itself or is out of bounds. The error names the first
// problem.
func (m Map) Check() error {
	switch {
	case len(m.Cluster) < 1 || len(m.Cluster) > maxCluster:
		return refuse("cluster", "has %d bytes; it must have 1 to %d", len(m.Cluster), maxCluster)
	case m.Epoch < 1:
		return refuse("epoch", "is 0; it must be at least 1")
	case m.FeatureLevel < 1:
		return refuse("feature level", "is 0; it must be at least 1")
	case m.Hash > op.RedisHash:
		return refuse("hash", "%d is unknown; update this program", m.Hash)
	case m.Bonus < 0 || m.Bonus > wholeBonus:
		return refuse("bonus", "is %d; it must lie between 0 and %d", m.Bonus, wholeBonus)
	}
	if err := m.Nodes.check(); err != nil {
		return err
	}
	if err := m.checkGroups(); err != nil {
		return err
	}
	if err := m.checkSlots(); err != nil {
		return err
	}
	if err := m.Readers.check(); err != nil {
		return err
	}
	if err := m.checkRules(); err != nil {
		return err
	}
	if err := m.Pinned.check(); err != nil {
		return err
	}
	if err := m.checkRoles(); err != nil {
		return err
	}
	if err := m.checkMemoryCopies(); err != nil {
		return err
	}
	return m.Settings.check()
}

// checkGroups wants ids that ascend from 1 on.
func (m Map) checkGroups() error {
	if len(m.Groups) < 1 || len(m.Groups) > MaxGroups {
		return refuse("groups", "there are %d; there must be 1 to %d", len(m.Groups), MaxGroups)
	}
	before := uint64(noGroup)
	for _, g := range m.Groups {
		if err := m.checkChange(g); err != nil {
			return err
		}
		if g.ID <= before {
			return refuse("groups", "%d comes after %d; ids must ascend from 1 on", g.ID, before)
		}
		if err := m.checkReplicas(g); err != nil {
			return err
		}
		if err := g.checkShares(); err != nil {
			return err
		}
		before = g.ID
	}
	return nil
}

func (m Map) checkChange(g Group) error {
	if g.Change == nil {
		return nil
	}
	if g.Change.Surplus {
		return m.checkSurplus(g)
	}
	added := []Replica{g.Change.Add}
	if c := g.Change; c.Reader && c.Drop != nil && c.Add.Node == "" {
		added = nil
	}
	if c := g.Change.Child; c != nil {
		added = c.Replicas
		if _, known := m.Group(c.Group); known || c.Group == noGroup || len(added) == 0 {
			return refuse("change", "that of group %d makes group %d, which is there already or has no replicas", g.ID, c.Group)
		}
	}
	for _, r := range added {
		if _, known := m.Node(r.Node); !known || g.Change.ID < 1 || g.Change.ID > m.Epoch {
			return refuse("change", "that of group %d adds a replica on %.100q, which is not in the cluster", g.ID, r.Node)
		}
	}
	return nil
}

// checkReplicas wants replicas on different nodes of the map.
func (m Map) checkReplicas(g Group) error {
	switch {
	case len(g.Replicas) < 1 || len(g.Replicas) > MaxReplicas:
		return refuse("replicas", "group %d has %d; there must be 1 to %d", g.ID, len(g.Replicas), MaxReplicas)
	case len(g.Readers) > maxReaders+MaxReplicas: // voters can become readers, before other readers go
		return refuse("readers", "group %d has %d; there must be at most %d", g.ID, len(g.Readers), maxReaders+MaxReplicas)
	}
	members := g.Members()
	for i, r := range members {
		_, known := m.Node(r.Node)
		switch {
		case !known:
			return refuse("replicas", "group %d has one on %.100q, which is not in the cluster", g.ID, r.Node)
		case slices.ContainsFunc(members[:i], func(other Replica) bool { return other.Node == r.Node }):
			return refuse("replicas", "group %d has two on node %s", g.ID, r.Node)
		case r.Generation < 1:
			return refuse("replicas", "the one of group %d on %s has generation 0; it must be at least 1", g.ID, r.Node)
		}
	}
	return nil
}

// checkSlots wants an owner among the groups for each slot.
func (m Map) checkSlots() error {
	if len(m.Slots) != Slots {
		return refuse("slots", "there are %d; there must be %d", len(m.Slots), Slots)
	}
	groups := m.Groups.ids()
	for slot, owner := range m.Slots {
		if _, known := slices.BinarySearch(groups, owner); !known {
			return refuse("slots", "%d belongs to group %d, which is not in the cluster", slot, owner)
		}
	}
	return nil
}
