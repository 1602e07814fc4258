package admin

import (
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/startup"
)

// This file writes the dump at the intervals of the directive save. The dump has the whole cluster, so the changes of all groups count.

const (
	// savePointPause is the time between two looks at the save points, for each node that must be asked.
	savePointPause = time.Second
	// saveRetryPause follows a failure, as in Redis.
	saveRetryPause = 5 * time.Second
	// countTimeout bounds the question to one node.
	countTimeout = time.Second
)

// replicaName names the replica of a group on a node.
type replicaName struct {
	node  string
	group uint64
}

// changeCounts has clusterop.ReplicaStatus.Changes of the replicas that have answered.
type changeCounts map[replicaName]uint64

func (s *Server) countChanges(ctx context.Context) changeCounts {
	counts := changeCounts{}
	for _, node := range s.Cluster.Map().Nodes {
		ctx, cancel := context.WithTimeout(ctx, countTimeout)
		status := s.StatusOf(ctx, node.ID)
		cancel()
		for _, r := range status.Replicas {
			counts[replicaName{node.ID, r.Group}] = r.Changes
		}
	}
	return counts
}

// since returns the changes after earlier counts. A replica that has started again counts from 0.
func (c changeCounts) since(earlier changeCounts) (changes uint64) {
	byGroup := map[uint64]uint64{}
	for replica, count := range c {
		if count >= earlier[replica] {
			count -= earlier[replica]
		}
		byGroup[replica.group] = max(byGroup[replica.group], count)
	}
	for _, count := range byGroup {
		changes += count
	}
	return changes
}

// FollowSavePoints runs until ctx ends. The server must have a Dump.
func (s *Server) FollowSavePoints(ctx context.Context) {
	for tasks.Pause(ctx, savePointPause*time.Duration(max(len(s.Cluster.Map().Nodes), 1))) {
		if !s.isSaveDue(ctx) {
			continue
		}
		if err := s.saveDump(); err != nil { // the Dump has logged it
			tasks.Pause(ctx, saveRetryPause)
		}
	}
}

func (s *Server) isSaveDue(ctx context.Context) bool {
	if s.Node.Starting() != nil || s.saves.running.Load() {
		return false
	}
	age := s.Cluster.Now().Sub(s.lastSaved())
	points := slices.DeleteFunc(s.Dump.Points(), func(p startup.SavePoint) bool { return age < p.Age })
	if len(points) == 0 {
		return false
	}
	changes := s.unsavedChanges(ctx)
	return slices.ContainsFunc(points, func(p startup.SavePoint) bool { return changes >= p.Changes })
}

// unsavedChanges is at least 1 before the first dump, because the file may lack changes from before this start.
func (s *Server) unsavedChanges(ctx context.Context) uint64 {
	counts := s.countChanges(ctx)
	saved := s.saves.saved.Load()
	if saved == nil {
		return max(counts.since(nil), 1)
	}
	return counts.since(*saved)
}
