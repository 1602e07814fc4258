package health

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// This file checks the copies that a group has in memory. The map says which replicas should be cold, and a status which ones are.
// See docs/decisions/0111-cold-replicas.md.

// onlyOnDisk reports whether a replica is cold or still waking.
func onlyOnDisk(r clusterop.ReplicaStatus) bool { return r.Cold || r.Waking }

// position returns how far a replica is in its log: the index that it has applied, or would have if it were warm.
func position(r clusterop.ReplicaStatus) uint64 { return max(r.Applied, r.Stored) }

// checkMemoryCopies adds the problems of a group that takes writes.
func (d *diagnosis) checkMemoryCopies(g placement.Group) {
	leader := d.leader(g.ID)
	var loaded, unwoken []string
	for _, node := range d.groups[g.ID] {
		s, asked := d.nodes[node]
		if !asked {
			return
		}
		r := ReplicaIn(s, g.ID)
		switch {
		case inQuarantine(r.Role):
		case onlyOnDisk(r) && !g.IsCold(node):
			unwoken = append(unwoken, node)
		case !onlyOnDisk(r) && !r.Dormant && (r.Role == RoleLeader || r.Role == RoleFollower):
			loaded = append(loaded, node)
		}
	}
	if leader.Role == "" || onlyOnDisk(leader) {
		return
	}
	if len(loaded) == 1 && len(g.Cold)+len(unwoken) > 0 {
		d.add(OneInMemory, g.ID, loaded...)
	}
	if len(unwoken) > 0 {
		d.add(NotWoken, g.ID, unwoken...)
	}
}

// loading returns the nodes for which a group waits, because only cold replicas have its newest entries. It is empty for other groups.
func (d *diagnosis) loading(group uint64, serving []string) (nodes []string) {
	var stored uint64
	for _, node := range serving {
		stored = max(stored, ReplicaIn(d.nodes[node], group).Stored)
	}
	for _, node := range serving {
		r := ReplicaIn(d.nodes[node], group)
		switch {
		case r.Cold && !r.Waking:
		case r.Waking || r.Applied+CloseBehind < stored:
			nodes = append(nodes, node)
		default:
			return nil
		}
	}
	return nodes
}

// anyCanLead reports whether one of the nodes has a group in memory, and space on its disk.
func (d *diagnosis) anyCanLead(group uint64, nodes []string) bool {
	return slices.ContainsFunc(nodes, func(node string) bool {
		return d.nodes[node].State != StateFull && !onlyOnDisk(ReplicaIn(d.nodes[node], group))
	})
}

// rolesFollowed reports whether the replicas that answer are cold exactly where the map says so.
func rolesFollowed(m placement.Map, answers []clusterop.NodeStatus) bool {
	for _, s := range answers {
		for _, r := range s.Replicas {
			g, known := m.Group(r.Group)
			if known && r.Role != RoleStarting && !inQuarantine(r.Role) && onlyOnDisk(r) != g.IsCold(s.Node) {
				return false
			}
		}
	}
	return true
}
