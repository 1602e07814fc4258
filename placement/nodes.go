package placement

import (
	"cmp"
	"slices"
	"strings"
)

// Nodes are the nodes of a cluster, ascending by ID.
type Nodes []Node

func (nodes Nodes) find(id string) (int, bool) {
	return slices.BinarySearchFunc(nodes, id, func(n Node, id string) int { return strings.Compare(n.ID, id) })
}

// IsWitness reports whether a node holds no records in memory.
func (nodes Nodes) IsWitness(node string) bool {
	n, _ := nodes.get(node)
	return n.Witness
}

// numData counts the nodes that are not witnesses.
func (nodes Nodes) numData() (count int) {
	for _, n := range nodes {
		if !n.Witness {
			count++
		}
	}
	return count
}

// leastRoom returns the smallest room that a node has told, or 0.
func (nodes Nodes) leastRoom() (least int64) {
	for _, n := range nodes {
		if n.Room > 0 && !n.Witness {
			least = min(cmp.Or(least, n.Room), n.Room)
		}
	}
	return least
}

// gone reports whether a replica is lost with the data directory that its node had.
func (nodes Nodes) gone(r Replica) bool {
	n, _ := nodes.get(r.Node)
	return n.State == Lost || r.Generation < n.Joined
}

// Copied returns how many voters of a group are not lost.
func (nodes Nodes) Copied(g Group) int {
	return len(slices.DeleteFunc(slices.Clone(g.Replicas), nodes.gone))
}

// awayOf says which node cannot take its replica of a change, since it does not stay.
func (nodes Nodes) awayOf(c *Change) string {
	for _, n := range nodes {
		if n.State != Member && c.adds(n.ID) {
			return n.ID + " is " + string(n.State)
		}
	}
	return ""
}

// check wants ids that are valid and ascend.
func (nodes Nodes) check() error {
	if len(nodes) < 1 || len(nodes) > MaxNodes {
		return refuse("nodes", "there are %d; there must be 1 to %d", len(nodes), MaxNodes)
	}
	for i, n := range nodes {
		if err := CheckNodeID(n.ID); err != nil {
			return err
		}
		switch {
		case n.Room < 0 || n.Room > MaxCapacity:
			return refuse("nodes", "%s has room for %d bytes; it must lie between 0 and 1PiB", n.ID, n.Room)
		case n.VolumeRoom < 0 || n.VolumeRoom > MaxCapacity:
			return refuse("nodes", "the volume of %s has room for %d bytes; it must lie between 0 and 1PiB", n.ID, n.VolumeRoom)
		case i > 0 && n.ID == nodes[i-1].ID:
			return refuse("nodes", "%s is there twice", n.ID)
		case i > 0 && n.ID < nodes[i-1].ID:
			return refuse("nodes", "%s comes after %s; ids must ascend", n.ID, nodes[i-1].ID)
		}
	}
	return nil
}

// mostVoters returns how many voters a group can have on the included nodes. Witnesses must be a minority.
func (nodes Nodes) mostVoters(include func(Node) bool) int {
	data, witnesses := 0, 0
	for _, n := range nodes {
		switch {
		case !include(n):
		case n.Witness:
			witnesses++
		default:
			data++
		}
	}
	return data + min(witnesses, max(data-1, 0))
}

// get returns the node with an id.
func (nodes Nodes) get(id string) (Node, bool) {
	i, found := nodes.find(id)
	if !found {
		return Node{}, false
	}
	return nodes[i], true
}
