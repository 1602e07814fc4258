package placement

import (
	"slices"

	"github.com/ringraft/ringraft/op"
)

// A cold replica votes and keeps the log and a snapshot on disk, but has no records in memory. The others are warm. A witness is a node
// with only cold replicas. Nodes follow Group.Cold and decide no roles themselves. See docs/decisions/0111-cold-replicas.md.
//
// Invariants:
//   - Cold replicas are a minority of a group's voters, unless it lacks some. So each majority has a warm replica.
//   - The replicas of a witness are cold.
//   - Cold replicas come last in the order of preference.

// IsCold reports whether the replica on a node is cold, or will be when the group's change has added it.
func (g Group) IsCold(node string) bool {
	if c := g.Change; c != nil && c.Add.Node == node {
		return c.Cold
	}
	return slices.Contains(g.Cold, node)
}

// Warm returns the nodes of the voters that are not cold, in the order of preference.
func (g Group) Warm() (nodes []string) {
	for _, r := range g.Replicas {
		if !slices.Contains(g.Cold, r.Node) {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// IsWitness reports whether a node holds no records in memory.
func (m Map) IsWitness(node string) bool {
	n, _ := m.Node(node)
	return n.Witness
}

// withCold returns the group with other cold replicas. It ignores nodes without a vote.
func (g Group) withCold(nodes []string) Group {
	var warm, cold []Replica
	g.Cold = nil
	for _, r := range g.Replicas {
		if slices.Contains(nodes, r.Node) {
			cold = append(cold, r)
			g.Cold = append(g.Cold, r.Node)
		} else {
			warm = append(warm, r)
		}
	}
	g.Replicas = append(warm, cold...)
	return g
}

// withRoles changes which replicas of the group at an index are cold.
func (m Map) withRoles(i int, roles Roles) Map {
	next := m.Groups[i].withCold(roles.Cold)
	if slices.Equal(next.Cold, m.Groups[i].Cold) {
		return m
	}
	m.Groups = put(m.Groups, i, true, next)
	m.Epoch++
	return m
}

// withColdWitnesses completes another change of the map, so the epoch stays.
func (m Map) withColdWitnesses() Map {
	for i, g := range m.Groups {
		witnesses := slices.DeleteFunc(g.Warm(), func(node string) bool { return !m.IsWitness(node) })
		if len(witnesses) > 0 {
			m.Groups = put(m.Groups, i, true, g.withCold(slices.Concat(g.Cold, witnesses)))
		}
	}
	return m
}

// CheckWitness returns why a member cannot become a witness, or nil.
func (m Map) CheckWitness(node string) error {
	if m.IsWitness(node) {
		return nil
	}
	if m.FeatureLevel < op.ColdReplicas {
		return refuse("witness", "needs feature level %d: update all nodes, then run ringraft cluster upgrade", op.ColdReplicas)
	}
	for _, g := range m.Groups {
		warm := g.Warm()
		if slices.Contains(warm, node) && len(warm)-1 <= len(g.Replicas)/2 {
			return refuse("witness", "would leave group %d with too few copies in memory (%d of %d replicas); "+
				"run ringraft cluster drain %s first, or start it without --witness", g.ID, len(warm)-1, len(g.Replicas), node)
		}
	}
	return nil
}
