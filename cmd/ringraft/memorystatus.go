package main

import (
	"fmt"
	"io"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// memoryStatus says how full a cluster is. Sizes are logical bytes, and count each record once.
type memoryStatus struct {
	Used      int64 `json:"used_bytes"`
	Limit     int64 `json:"limit_bytes"`
	Available int64 `json:"available_bytes"`
	Automatic bool  `json:"automatic"`
	// Evicted counts since the start of the nodes, see op.ReplicaStatus.EvictedPersistent.
	Evicted uint64 `json:"evicted_without_ttl"`
	// Notes do not change the cluster's state: a cache that evicts is healthy.
	Notes []string `json:"notes,omitempty"`
}

func newMemoryStatus(m placement.Map, answers []op.NodeStatus) *memoryStatus {
	bytes, evicted := map[uint64]int64{}, map[uint64]uint64{}
	for _, replicas := range op.ReplicasByGroup(answers) {
		bytes[replicas[0].Group] = replicas[0].Bytes
		for _, r := range replicas {
			evicted[r.Group] = max(evicted[r.Group], r.EvictedPersistent)
		}
	}
	s, evicting := &memoryStatus{Automatic: m.Settings.Automatic}, false
	for _, g := range m.Groups {
		used, limit := bytes[g.ID], m.MaxBytesOf(g.ID)
		s.Used += used
		s.Limit += limit
		s.Available += max(limit-used, 0)
		s.Evicted += evicted[g.ID]
		evicting = evicting || evicted[g.ID] > 0 && used > limit/100*nearlyFull
	}
	if evicting {
		s.Notes = append(s.Notes, fmt.Sprintf("keys without a TTL are being evicted, %d so far: if you need them, %s", s.Evicted, moreRoom(m)))
	} else if s.Evicted > 0 {
		s.Notes = append(s.Notes, fmt.Sprintf("keys without a TTL were evicted, %d since the nodes started", s.Evicted))
	}
	if m.LacksRoom(shard.NewReport(answers)) {
		s.Notes = append(s.Notes, "no node has room for the missing replicas: add a node, delete keys, or set a lower max-bytes")
	}
	return s
}

func (s *memoryStatus) write(w io.Writer) {
	source := "fixed by max-bytes"
	if s.Automatic {
		source = "max-bytes auto"
	}
	fmt.Fprintf(w, "memory: %s of %s used, %s available (%s)\n", bytesText(float64(s.Used)), bytesText(float64(s.Limit)), bytesText(float64(s.Available)), source)
	for _, note := range s.Notes {
		fmt.Fprintln(w, "note:", note)
	}
}

// recordsOn returns the logical bytes of a node's replicas, and the sum of their limits.
func recordsOn(n op.NodeStatus) (u op.Usage) {
	for _, r := range n.Replicas {
		u.Used += r.Bytes
		u.Limit += r.Limit
	}
	return u
}

// moreRoom says how a cluster gets room for more records.
func moreRoom(m placement.Map) string {
	advice := "raise --memory"
	switch {
	case !m.Settings.Automatic:
		return "raise max-bytes"
	case m.MaxMemory() == m.Settings.MaxMemory:
		advice = "raise maxmemory"
	}
	switch {
	case len(m.Nodes) < m.WantedCopies() || m.Settings.Unbalanced != 0: // a new node would get copies, or nothing
		return advice
	case m.Nodes[0].Zone != "":
		return advice + ", or add nodes in each zone"
	}
	return advice + ", or add nodes"
}

// overcommitted returns a finding for each node whose memory is too small for a fixed max-bytes.
func overcommitted(m placement.Map) (found []string) {
	for _, n := range m.Nodes {
		if full := m.Settings.MaxBytes * int64(len(m.Replicas(n.ID))); !m.Settings.Automatic && n.Room > 0 && full > n.Room {
			found = append(found, fmt.Sprintf("%s has room for %s of records, but its groups may hold %s: lower max-bytes, set it to auto, or raise --memory",
				n.ID, bytesText(float64(n.Room)), bytesText(float64(full))))
		}
	}
	return found
}
