package caller

import (
	"sync"

	"github.com/ringraft/ringraft/internal/op"
)

// session numbers writes to a group. The group keeps their answers, from the lowest number that has
// no answer here. It keeps at most op.MaxUnacknowledged of them. See package op for sessions.
type session struct {
	id uint64

	mu        sync.Mutex
	last      uint64 // the last number that was given
	lowest    uint64 // the lowest number without an answer
	answered  window // the numbers with an answer, from lowest on
	abandoned int    // how many numbers have no answer, and nobody waits for one
}

func newSession(id uint64) *session { return &session{id: id, lowest: 1} }

// number is a write's number in a session. The zero value is none.
type number struct {
	session  *session
	sequence uint64
	// acknowledged is sent with the write. All lower numbers had their answers when this one was
	// given, so the group may forget those answers.
	acknowledged uint64
}

// next returns the number for the next write. There is none if too many numbers wait for answers.
// spent is true if some of them are abandoned, so that this may never change.
func (s *session) next() (n number, spent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last-s.lowest+1 >= op.MaxUnacknowledged {
		return number{}, s.abandoned > 0
	}
	s.last++
	return number{s, s.last, s.lowest}, false
}

// idle reports whether all numbers have their answers.
func (s *session) idle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lowest > s.last
}

// acknowledge notes that a write has its answer, or that nobody will ever ask for it.
func (s *session) acknowledge(sequence uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.acknowledgeLocked(sequence)
}

func (s *session) acknowledgeLocked(sequence uint64) {
	if sequence < s.lowest {
		return
	}
	if sequence > s.lowest {
		s.answered.add(sequence)
		return
	}
	for s.lowest++; s.answered.has(s.lowest); s.lowest++ {
		s.answered.remove(s.lowest)
	}
}

// abandon notes that nobody waits for a write's answer, but may ask for it later.
func (s *session) abandon() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.abandoned++
}

// recover notes the answer to an abandoned write.
func (s *session) recover(sequence uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sequence >= s.lowest && sequence <= s.last && !s.answered.has(sequence) {
		s.abandoned--
		s.acknowledgeLocked(sequence)
	}
}

// window is a set of numbers, with one bit for each. They differ by less than op.MaxUnacknowledged.
type window [op.MaxUnacknowledged / 64]uint64

func (w *window) has(n uint64) bool { return *w.word(n)>>(n%64)&1 != 0 }
func (w *window) add(n uint64)      { *w.word(n) |= 1 << (n % 64) }
func (w *window) remove(n uint64)   { *w.word(n) &^= 1 << (n % 64) }

func (w *window) word(n uint64) *uint64 { return &w[n/64%uint64(len(w))] }
