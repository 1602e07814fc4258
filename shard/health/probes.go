package health

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// AwaitedBy returns the groups that have too few replicas, and none on a new node. Only the nodes that have joined last are new, as many
// as a group can lack. So a large cluster keeps most of its nodes ready, whenever they start.
func AwaitedBy(self string, m placement.Map, metaVoters []string) (groups []uint64) {
	here, _ := m.Node(self)
	later := 0
	for _, other := range m.Nodes {
		if other.Joined > here.Joined {
			later++
		}
	}
	if here.Joined == 0 || later >= m.WantedCopies()-1 {
		return nil
	}
	possible, held := m.PossibleCopies(), m.Replicas(self)
	if len(metaVoters) < min(possible, wantedVoters(m, meta.Group)) && !slices.Contains(metaVoters, self) {
		groups = append(groups, meta.Group)
	}
	for _, g := range m.Groups {
		if m.Nodes.Copied(g) < possible && !slices.Contains(held, g.ID) {
			groups = append(groups, g.ID)
		}
	}
	return groups
}

// groupsNeeding returns the groups that have no working majority without a node, or no copy in memory. The nodes of that majority must
// reach each other.
func groupsNeeding(self string, m placement.Map, answers []clusterop.NodeStatus) (groups []uint64) {
	if !SurvivesStops(m) {
		return nil
	}
	d, held := newDiagnosis(m, answers), append(m.Replicas(self), meta.Group)
	for _, id := range sortedKeys(d.groups) {
		voters, leader := d.groups[id], d.leader(id)
		if !slices.Contains(voters, self) || !slices.Contains(held, id) {
			continue
		}
		var current []string
		for _, node := range voters {
			s := d.nodes[node]
			if r := ReplicaIn(s, id); node != self && (s.State == StateUp || s.State == StateSlow) && follows(r, leader) && r.Reason == "" {
				current = append(current, node)
			}
		}
		current = d.connected(current)
		warm := slices.ContainsFunc(current, func(node string) bool { return !onlyOnDisk(ReplicaIn(d.nodes[node], id)) })
		working := len(current) - (len(voters) - d.voters(id)) // those may have no vote yet
		if leader.Role == "" || !warm || working <= max(len(voters), leader.Voters)/2 {
			groups = append(groups, id)
		}
	}
	return groups
}
