// Package memorystatus says how full a cluster is, and what to do about it. The command line and the dashboard show the same sentences.
package memorystatus

import (
	"fmt"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/census"
	"github.com/ringraft/ringraft/server/transfer"
	"github.com/ringraft/ringraft/shard/health"
)

// nearlyFull is the percentage of its limit from which a group may still be evicting.
const nearlyFull = 90

// Status counts logical bytes, and each record once.
type Status struct {
	Used      int64
	Limit     int64
	Available int64
	Automatic bool
	// Evicted counts keys without a TTL since the start of the nodes, see clusterop.ReplicaStatus.EvictedPersistent.
	Evicted uint64
	// Notes do not change the cluster's state: a cache that evicts is healthy.
	Notes []string
}

// New sums up what the nodes report.
func New(m placement.Map, answers []clusterop.NodeStatus) Status {
	bytes, evicted := map[uint64]int64{}, map[uint64]uint64{}
	for _, replicas := range clusterop.ReplicasByGroup(answers) {
		bytes[replicas[0].Group] = replicas[0].Bytes
		for _, r := range replicas {
			evicted[r.Group] = max(evicted[r.Group], r.EvictedPersistent)
		}
	}
	own := m.WithoutLoans()
	s := Status{Automatic: m.Settings.Automatic}
	evicting := false
	for _, g := range m.Groups {
		used, limit := bytes[g.ID], m.MaxBytesOf(g.ID)
		s.Used += used
		s.Limit += own.MaxBytesOf(g.ID)
		s.Available += max(limit-used, 0)
		s.Evicted += evicted[g.ID]
		evicting = evicting || evicted[g.ID] > 0 && used > limit/100*nearlyFull
	}
	if m.Groups.HasLoans() { // free memory is within the limits of both lender and borrower
		s.Available = min(s.Available, max(s.Limit-s.Used, 0))
	}
	if evicting {
		s.Notes = append(s.Notes, fmt.Sprintf("keys without a TTL are being evicted, %d so far: if you need them, %s", s.Evicted, transfer.CapacityAdvice(m)))
		s.Notes = append(s.Notes, ForecastSummary(census.NewForecast(m, answers).Curve))
	} else if s.Evicted > 0 {
		s.Notes = append(s.Notes, fmt.Sprintf("keys without a TTL were evicted, %d since the nodes started", s.Evicted))
	}
	report := health.NewReport(answers)
	s.Notes = append(s.Notes, placement.NewPlanner(m, report).WaitingSplits()...)
	s.Notes = append(s.Notes, placement.NewPlanner(m, report).WaitingWakes()...)
	s.Notes = append(s.Notes, placement.NewPlanner(m, report).WaitingCopysets()...)
	if placement.NewPlanner(m, report).LacksRoom() {
		s.Notes = append(s.Notes, "no node has room for the missing replicas: add a node, delete keys, or set a lower max-bytes")
	}
	return s
}
