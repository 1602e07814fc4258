package placement

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op/compat"
)

// The changes below return the map itself, at its epoch, if nothing would differ.

// WithNode adds the node n, or changes the incarnation and addresses of the node with that id. The
// id must be valid.
func (m Map) WithNode(n Node) Map {
	i, found := m.Nodes.find(n.ID)
	if found {
		n.Joined, n.State = m.Nodes[i].Joined, m.Nodes[i].State
	}
	n = n.withoutUnusedRoom()
	if found && m.Nodes[i] == n {
		return m
	}
	m.Nodes = put(m.Nodes, i, found, n)
	m.Epoch++
	if n.Witness {
		return m.withWitness(n.ID)
	}
	return m
}

// withoutUnusedRoom returns the node as the map has it: a witness has no room.
func (n Node) withoutUnusedRoom() Node {
	if n.Witness {
		n.Room = 0
	}
	return n
}

// WithOneLeader gives all groups of a first map the same order of preference, if each is on all nodes. Their entries then share
// messages and syncs. See docs/decisions/0098-one-leader.md.
func (m Map) WithOneLeader() Map {
	if len(m.Nodes) > m.Copies {
		return m
	}
	m.Groups = slices.Clone(m.Groups)
	for i := range m.Groups {
		m.Groups[i].Replicas = slices.Clone(m.Groups[0].Replicas)
		m.Groups[i] = m.Groups[i].withCold(m.Groups[i].Cold)
	}
	return m
}

// WithPreferred makes node the preferred leader of group. The other replicas keep their order. It
// refuses unknown groups, nodes without a vote in the group, and cold replicas.
func (m Map) WithPreferred(group uint64, node string) (Map, error) {
	i, found := m.Groups.find(group)
	if !found {
		return m, refuse("group", "%d is not in the cluster", group)
	}
	at := m.Groups[i].on(node)
	switch {
	case at < 0:
		return m, refuse("node", "%.100q has no vote in group %d", node, group)
	case slices.Contains(m.Groups[i].Cold, node):
		return m, refuse("node", "%s cannot lead group %d: its replica is cold, and has no records in memory", node, group)
	case at == 0:
		return m, nil
	}
	replicas := slices.Clone(m.Groups[i].Replicas)
	toFront(replicas, at)
	m.Groups = slices.Clone(m.Groups)
	m.Groups[i].Replicas = replicas
	m.Epoch++
	return m, nil
}

// WithSetting changes a setting, see [Settings.Set].
func (m Map) WithSetting(name, value string) (Map, error) {
	if name == ReplicasSetting {
		return m.withCopies(value)
	}
	if name == MemoryCopiesSetting {
		return m.withMemoryCopies(value)
	}
	if isArchiveSetting(name) {
		return m.withArchiveSetting(name, value)
	}
	if i := slices.IndexFunc(settings(), func(d setting) bool { return d.name == name && !compat.Allows(m.FeatureLevel, d.since) }); i >= 0 {
		return m, needsLevel(name, settings()[i].since)
	}
	s, err := m.Settings.Set(name, value)
	if name == policySetting && compat.At(m.FeatureLevel).SafeEviction {
		s.DefaultPolicyChosen = s.MaxMemoryPolicy == 0
	}
	if err != nil || s == m.Settings {
		return m, err
	}
	if name == "max-bytes" && s.Automatic {
		if err := m.checkAutomatic(); err != nil {
			return m, err
		}
	}
	m.Settings = s
	m.Epoch++
	return m, nil
}

// WithFeatures raises the feature level. It refuses to lower it.
func (m Map) WithFeatures(level uint64) (Map, error) {
	if level < m.FeatureLevel {
		return m, refuse("feature level", "is %d; it never falls, so it cannot become %d", m.FeatureLevel, level)
	}
	if level > m.FeatureLevel {
		m.FeatureLevel = level
		m.Epoch++
	}
	return m, nil
}

// put returns a copy of s with e at index i. It replaces the element there, or inserts e before it.
func put[E any](s []E, i int, replace bool, e E) []E {
	if !replace {
		return slices.Concat(s[:i], []E{e}, s[i:])
	}
	s = slices.Clone(s)
	s[i] = e
	return s
}

// toFront moves the element at index i to the front and keeps the others' order.
func toFront[E any](s []E, i int) {
	front := s[i]
	copy(s[1:i+1], s[:i])
	s[0] = front
}

// IsTooOld reports whether the cluster must raise its feature level before this version serves it. An empty map is not too old.
func (m Map) IsTooOld() bool { return m.Epoch != 0 && !compat.Allows(m.FeatureLevel, compat.Oldest) }
