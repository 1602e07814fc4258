package metagroup

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// The meta leader gives each copyset one preferred leader, once after replicas have moved. So an operator's transfer lasts until the next
// move.

// leaderSharing knows whether that is due. All nodes keep it, so that the next meta leader does not repeat the step.
type leaderSharing struct {
	due atomic.Bool

	// note owns these.
	epoch      uint64 // of the last map
	generation uint64 // the newest one of its replicas
	shared     bool   // that map shares leaders
}

// note takes the present map.
func (s *leaderSharing) note(cluster placement.Map) {
	if cluster.Epoch == s.epoch {
		return
	}
	generation := newestGeneration(cluster)
	upgraded := s.epoch != 0 && !s.shared && cluster.SharesLeaders()
	if upgraded || generation > max(s.generation, 1) {
		s.due.Store(true)
	}
	s.epoch = cluster.Epoch
	s.generation = generation
	s.shared = cluster.SharesLeaders()
	if s.due.Load() && !anyChanges(cluster) && len(cluster.SharedLeaders()) == 0 {
		s.due.Store(false)
	}
}

// newestGeneration grows with each move and split. It is 1 for a first map.
func newestGeneration(cluster placement.Map) (generation uint64) {
	for _, g := range cluster.Groups {
		for _, r := range g.Replicas {
			generation = max(generation, r.Generation)
		}
	}
	return generation
}

func anyChanges(cluster placement.Map) bool {
	return slices.ContainsFunc(cluster.Groups, func(g placement.Group) bool { return g.Change != nil || g.Undivided })
}

func (m *Replica) shareLeaders(ctx context.Context) {
	cluster := *m.Map()
	if !m.sharing.due.Load() || anyChanges(cluster) || cluster.Settings.Unbalanced != 0 {
		return
	}
	leaders := cluster.SharedLeaders()
	senders := placement.NewPlanner(cluster.WithLeaders(leaders), m.lastReport(cluster)).Senders()
	if len(senders) > 0 { // the next plan would undo it
		return
	}
	done := m.prefer(ctx, leaders)
	m.sharing.due.Store(!done)
}

// prefer leaves what it cannot do to the next plan.
func (m *Replica) prefer(ctx context.Context, leaders []placement.Site) (done bool) {
	for _, leader := range leaders {
		result := m.Propose(ctx, meta.Command{Prefer: &meta.Preference{Group: leader.Group, Node: leader.Node}})
		if err := result.Err(); err != nil {
			m.Log.Debug("the preferred leader cannot change now", "group", leader.Group, "err", err)
			return false
		}
	}
	return true
}
