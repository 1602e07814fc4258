package placement

import (
	"cmp"
	"strings"
)

// With max-bytes auto, the groups' limits follow from the map: from each node's room, and the slots that it holds. The map does not know
// who is down, so an outage changes no limit. All replicas of the meta group compute this, so another formula needs a new feature level.
// See docs/decisions/0096-memory-of-nodes.md.

// automatic is the value of max-bytes that says so.
const automatic = "auto"

// MaxBytesOf returns the limit of a group, in logical bytes. An automatic limit is in proportion to the group's slots.
func (m Map) MaxBytesOf(group uint64) int64 {
	if !m.Settings.Automatic {
		return m.Settings.MaxBytes
	}
	slots, largest := m.slotCounts()
	return max(m.Settings.MaxBytes*cmp.Or(slots[group], largest)/largest, MinCapacity)
}

// MaxMemory returns what Redis calls maxmemory: the logical bytes on the fullest node when all groups are full.
func (m Map) MaxMemory() (most int64) {
	l := newLayout(m)
	for i, n := range m.Nodes {
		switch {
		case !m.Settings.Automatic:
			most = max(most, m.Settings.MaxBytes*int64(len(m.Replicas(n.ID))))
		case m.Settings.MaxMemory > 0 && m.Settings.MaxBytes == l.underMaxMemory(l.held[i]):
			return m.Settings.MaxMemory // without the error of rounding
		default:
			most = max(most, m.Settings.MaxBytes*l.held[i]/l.largest)
		}
	}
	return most
}

// WithLimits computes automatic limits anew. It completes another change of the map, so the epoch stays.
func (m Map) WithLimits() Map {
	if m.sized() {
		m.Settings.MaxBytes = max(newLayout(m).limit(), MinCapacity)
	}
	return m
}

// sized reports whether limits are automatic, and there is a size to derive them from.
func (m Map) sized() bool {
	return m.Settings.Automatic && (m.Settings.MaxMemory > 0 || m.leastRoom() > 0)
}

// leastRoom returns the smallest room that a node has told, or 0.
func (m Map) leastRoom() (least int64) {
	for _, n := range m.Nodes {
		if n.Room > 0 {
			least = min(cmp.Or(least, n.Room), n.Room)
		}
	}
	return least
}

// checkAutomatic returns an error if max-bytes cannot become auto.
func (m Map) checkAutomatic() error {
	if m.FeatureLevel < rulesLevel {
		return refuse("max-bytes", "auto needs feature level %d: update all nodes, then run ringraft cluster upgrade", rulesLevel)
	}
	var unknown []string
	for _, n := range m.Nodes {
		if n.Room == 0 && n.State != Lost {
			unknown = append(unknown, n.ID)
		}
	}
	if len(unknown) > 0 && m.Settings.MaxMemory == 0 {
		return refuse("max-bytes", "auto needs the memory of all nodes: restart %.200s with --memory, or set maxmemory", strings.Join(unknown, ", "))
	}
	return nil
}

// layout says how many slots groups and nodes have. Nodes are indices, and a limit is that of the largest group.
type layout struct {
	slots     map[uint64]int64 // by group
	largest   int64            // of these
	held      []int64          // slots on each node. A replica that moves counts on both nodes
	rooms     []int64          // a node that has told none counts as the smallest; 0 if no node has
	maxMemory int64
}

func newLayout(m Map) layout {
	l := layout{held: make([]int64, len(m.Nodes)), maxMemory: m.Settings.MaxMemory}
	l.slots, l.largest = m.slotCounts()
	least := m.leastRoom()
	for _, n := range m.Nodes {
		l.rooms = append(l.rooms, cmp.Or(n.Room, least))
	}
	for _, g := range m.Groups {
		replicas := g.Members()
		if g.Change != nil && placeOf(replicas, g.Change.Add.Node) < 0 {
			replicas = append(replicas, g.Change.Add)
		}
		for _, r := range replicas {
			if node, found := m.findNode(r.Node); found {
				l.held[node] += l.slots[g.ID]
			}
		}
	}
	return l
}

// limit returns the highest limit that all nodes have room for.
func (l layout) limit() int64 {
	limit := int64(MaxCapacity)
	for node, slots := range l.held {
		limit = min(limit, l.limitOn(node, slots))
	}
	return limit
}

// limitOn returns the highest limit at which a node can hold so many slots. It keeps room for one more group, because a group is in memory
// twice while it is split, or replaced by a snapshot.
func (l layout) limitOn(node int, slots int64) int64 {
	if l.rooms[node] == 0 || slots == 0 {
		return l.underMaxMemory(slots)
	}
	return min(l.rooms[node]*l.largest/(slots+l.largest), l.underMaxMemory(slots))
}

// underMaxMemory returns the limit at which so many slots hold maxmemory.
func (l layout) underMaxMemory(slots int64) int64 {
	if l.maxMemory == 0 || slots == 0 {
		return MaxCapacity
	}
	return l.maxMemory * l.largest / slots
}
