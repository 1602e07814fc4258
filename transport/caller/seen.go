package caller

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/sealed"
)

// Seen notes what a client has seen of a cluster: the newest log index in an answer, for each
// group. The zero value has seen nothing. Any number of goroutines may use it at once.
type Seen struct {
	mu     sync.Mutex
	first  op.GroupIndex     // most clients use one group, and need no map
	others map[uint64]uint64 // log indexes

	log, apply atomic.Int64 // µs, see Spent
}

// Spent returns how long slow writes have been in the log and in the state machine since the last call. See [clusterop.Stages].
func (s *Seen) Spent() (log, apply time.Duration) {
	return time.Duration(s.log.Swap(0)) * time.Microsecond, time.Duration(s.apply.Swap(0)) * time.Microsecond
}

func (s *Seen) spend(at clusterop.Stages) {
	s.log.Add(at.Log)
	s.apply.Add(at.Apply)
}

// Newest returns the newest index seen of a group, or 0.
func (s *Seen) Newest(group uint64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if group == s.first.Group {
		return s.first.Index
	}
	return s.others[group]
}

// Note records that an answer has shown a log index of a group.
func (s *Seen) Note(group, index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.first.Index == 0 || group == s.first.Group {
		s.first = op.GroupIndex{Group: group, Index: max(index, s.first.Index)}
		return
	}
	if index <= s.others[group] {
		return
	}
	if s.others == nil {
		s.others = map[uint64]uint64{}
	}
	s.others[group] = index
}

// Empty reports whether nothing was seen.
func (s *Seen) Empty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.first.Index == 0
}

// Join adds what another client has seen.
func (s *Seen) Join(others *Seen) {
	for _, at := range others.all() {
		s.Note(at.Group, at.Index)
	}
}

func (s *Seen) all() (all []op.GroupIndex) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.first.Index > 0 {
		all = append(all, s.first)
	}
	for group, index := range s.others {
		all = append(all, op.GroupIndex{Group: group, Index: index})
	}
	return all
}

// Token returns a session token with all that was seen of a cluster.
func (s *Seen) Token(cluster string) string {
	return sealed.Token{Cluster: cluster, Seen: s.all()}.String()
}
