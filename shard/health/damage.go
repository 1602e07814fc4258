package health

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// remedy returns the advice for groups without a majority.
func remedy(groups ...uint64) string {
	if slices.Contains(groups, meta.Group) {
		return "if the data is lost for good, stop all nodes, and run ringraft recover on a survivor"
	}
	return "if the data is lost for good, run ringraft cluster recover"
}

// Damaged begins the reason of a replica that is in quarantine for its files, and not for its state.
const Damaged = "its files cannot be used: "

func isDamaged(r clusterop.ReplicaStatus) bool { return strings.HasPrefix(r.Reason, Damaged) }

// Dependent returns the groups in which a node votes, and that are not known to have a leader and a sound majority without it.
func Dependent(node string, m placement.Map, answers []clusterop.NodeStatus) (groups []uint64) {
	d := newDiagnosis(m, answers)
	delete(d.nodes, node)
	for _, g := range m.Groups {
		voters := d.groups[g.ID]
		if !slices.Contains(voters, node) {
			continue
		}
		leader := d.leader(g.ID)
		sound := 0
		for _, voter := range voters {
			r := ReplicaIn(d.nodes[voter], g.ID)
			if (r.Role == RoleLeader || r.Role == RoleFollower) && r.Term == leader.Term && r.Reason == "" {
				sound++
			}
		}
		if leader.Role == "" || sound <= len(voters)/2 {
			groups = append(groups, g.ID)
		}
	}
	return groups
}

func hasLeader(group uint64, answers []clusterop.NodeStatus) bool {
	return slices.ContainsFunc(answers, func(s clusterop.NodeStatus) bool { return ReplicaIn(s, group).Role == RoleLeader })
}
