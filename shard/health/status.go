package health

import (
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

// The states of a node, and the roles of a replica, as the status shows them.
const (
	StateUp       = "up"
	StateDraining = "draining"
	StateFull     = "full" // its disk is full: it takes no writes
	StateSlow     = "slow" // its disk is slow: it should not lead
	StateDown     = "down"

	RoleLeader      = consensus.Leader
	RoleFollower    = consensus.Follower
	RoleReader      = "reader" // it never votes nor leads
	RoleQuarantined = "quarantined"
	RoleOutdated    = "outdated" // it is in quarantine since its last writes may be missing
	RoleStarting    = "starting"
)

// CloseBehind is how many entries a replica may lack and still count as caught up.
const CloseBehind = 256

// inQuarantine reports whether a replica with this role does not serve.
func inQuarantine(role string) bool { return role == RoleQuarantined || role == RoleOutdated }

// ReplicaIn returns the status of a group's replica from the status of its node.
func ReplicaIn(s clusterop.NodeStatus, group uint64) clusterop.ReplicaStatus {
	for _, r := range s.Replicas {
		if r.Group == group {
			return r
		}
	}
	return clusterop.ReplicaStatus{}
}
