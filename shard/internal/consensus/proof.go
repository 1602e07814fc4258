package consensus

import (
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// proof says that a state with this index shows everything that was acknowledged at a time, by this
// node's clocks. The zero proof says nothing.
type proof struct {
	at    time.Time
	index uint64
	drops int // of the freshness when it was asked for
}

// age returns how old the proof is. It takes the larger result of two clocks: the monotonic clock
// stops while a machine sleeps, and the wall clock can be set back.
func (p proof) age(now time.Time) time.Duration {
	if p.at.IsZero() {
		return math.MaxInt64
	}
	return max(now.Sub(p.at), now.Round(0).Sub(p.at.Round(0)))
}

// proofs keep the newest proof.
type proofs struct {
	newest atomic.Pointer[proof] // nil if there is none

	mu    sync.Mutex // held while newest changes
	drops int        // see drop
}

// last returns the newest proof, or one that says nothing.
func (s *proofs) last() proof {
	if p := s.newest.Load(); p != nil {
		return *p
	}
	return proof{}
}

// begin returns a proof that still lacks its index. The leader must be asked after this.
func (s *proofs) begin() proof {
	s.mu.Lock()
	defer s.mu.Unlock()
	return proof{at: time.Now(), drops: s.drops}
}

// prove stores p, unless there is a newer proof, or drop was called since begin.
func (s *proofs) prove(p proof) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.drops == s.drops && p.at.After(s.last().at) {
		s.newest.Store(&p)
	}
}

// drop forgets the proof, and the one that is being fetched.
func (s *proofs) drop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drops++
	s.newest.Store(nil)
}
