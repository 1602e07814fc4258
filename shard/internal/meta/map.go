package meta

import (
	"slices"

	"github.com/ringraft/ringraft/op"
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
