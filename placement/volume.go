package placement

import "cmp"

// A cluster that resets lost groups is a cache, which would rather evict than fill a disk. So a node's volume bounds its room like its memory.

// volumeRoomOf returns a node's [Node.VolumeRoom] if that is lower than what its memory and maxmemory allow, or else 0.
func (m Map) volumeRoomOf(n Node) int64 {
	inMemory := min(cmp.Or(m.memoryRoomOf(n), MaxCapacity), cmp.Or(m.Settings.MaxMemory, MaxCapacity))
	if !m.Settings.ResetsGroups || !m.sized() || n.Witness || n.VolumeRoom >= inMemory {
		return 0
	}
	return n.VolumeRoom
}

// SmallVolumes returns the nodes that hold less because of their volumes.
func (m Map) SmallVolumes() (nodes []Node) {
	for _, n := range m.Nodes {
		if m.volumeRoomOf(n) > 0 {
			nodes = append(nodes, n)
		}
	}
	return nodes
}
