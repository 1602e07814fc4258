package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// silence finds silent leaders: nodes from which no follower here has got a heartbeat for the
// node's patience, though all messages that arrived have been handled. It looks at every beat,
// and reports what it finds as suspicions does for a dead process. It repeats the report at every
// beat, because reports expire soon.
//
// Raft notices silent leaders itself, but later: each replica waits a random time, and the last
// follower must have lost its patience too. Raft's way remains for the case that no majority of the
// voters sends such reports.
type silence struct {
	told *elections

	under  map[uint64]string // by group: the node that this node's replica follows, or followed last
	silent map[string]bool   // nodes that were reported as silent
}

func newSilence(told *elections) *silence {
	return &silence{told: told, under: map[uint64]string{}, silent: map[string]bool{}}
}

// look reports which leaders are silent now, and which no longer are.
func (s *silence) look(replicas []*Replica) {
	followers := s.followers(replicas)
	for node, under := range followers {
		s.told.host.patience.await(node)
		if s.told.unheard(node, under) {
			s.silent[node] = true
			s.told.silent(node, under)
		} else if s.silent[node] {
			s.forget(node)
		}
	}
	for node := range s.silent {
		if followers[node] == nil {
			s.forget(node)
		}
	}
}

func (s *silence) forget(node string) {
	delete(s.silent, node)
	s.told.heard(node)
}

// followers returns the replicas, by the node that they follow.
func (s *silence) followers(replicas []*Replica) map[string][]*Replica {
	under, followers := map[uint64]string{}, map[string][]*Replica{}
	for _, r := range replicas {
		node := r.Leader()
		if node == "" {
			node = s.under[r.group] // no leader is known, so take the last one
		}
		if node == "" || r.raft.State() == raft.Leader {
			continue
		}
		under[r.group] = node
		followers[node] = append(followers[node], r)
	}
	s.under = under
	return followers
}

// LeaderSilence returns the time since the last message of the group's leader. It is 0 at that leader, and before the first message.
func (r *Replica) LeaderSilence() time.Duration {
	last := r.raft.LastContact()
	if r.raft.State() == raft.Leader || last.IsZero() {
		return 0
	}
	return time.Since(last)
}
