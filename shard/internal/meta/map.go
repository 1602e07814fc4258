package meta

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/placement"
)

// DecodeMap decodes a cluster map, which may be empty, and checks it.
func DecodeMap(encoded []byte) (m placement.Map, err error) {
	if err = op.DecodeDetail(encoded, &m); err == nil && m.Epoch != 0 {
		err = m.Check()
	}
	return m, err
}

// NodeIDs returns a cluster's nodes, sorted.
func NodeIDs(m placement.Map) []string {
	ids := make([]string, len(m.Nodes))
	for i, n := range m.Nodes {
		ids[i] = n.ID
	}
	slices.Sort(ids)
	return ids
}

// NodesOf returns the nodes with a replica of a group, in its order.
func NodesOf(g placement.Group) []string {
	ids := make([]string, len(g.Replicas))
	for i, r := range g.Replicas {
		ids[i] = r.Node
	}
	return ids
}

// FirstGeneration is the generation of the first replicas of a cluster. Later ones have the epoch at which they were added.
const FirstGeneration = 1

// PlacedIn returns a group's entry in a map, also for the child of an unfinished split.
func PlacedIn(m *placement.Map, id uint64) placement.Group {
	placed, known := m.Group(id)
	if child, made := m.Groups.Child(id); made && !known {
		return placement.Group{ID: id, Replicas: child.Replicas, Cold: child.Cold}
	}
	return placed
}

// SoleVoter reports whether node is the only one in voters.
func SoleVoter(node string, voters []string) bool { return len(voters) == 1 && voters[0] == node }

// WallTimeOfLog converts a time of the logs to the time of day, in ms.
func WallTimeOfLog(m *placement.Map, ms int64) int64 {
	return timeshift.Add(ms, m.WallOffset-m.LogOffset)
}
