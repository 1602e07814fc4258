// Package census checks that a sum over the statuses of nodes covers all groups, and sums up their forecasts.
//
// # Invariants
//
//   - Cold and waking replicas do not count. A group without any other replica is an error, never a zero.
package census

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// hasRecords reports whether a replica's counts mean anything: it is neither cold nor waking.
func hasRecords(r *clusterop.ReplicaStatus) bool { return !r.Cold && !r.Waking }

// Check returns an error that matches op.ErrUnavailable if no node reports the records of some group.
func Check(m placement.Map, nodes []clusterop.NodeStatus) error {
	reported := map[uint64]bool{}
	for _, replicas := range clusterop.ReplicasByGroup(nodes) {
		reported[replicas[0].Group] = slices.ContainsFunc(replicas, hasRecords)
	}
	for _, g := range m.Groups {
		if !reported[g.ID] {
			return op.Unavailable("the counts are incomplete: no replica of group %d answers", g.ID)
		}
	}
	return nil
}
