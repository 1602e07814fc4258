// Package wave lets the pipelines of a busy node take their next steps together. A commit, or a call to another node, costs nearly as much
// for one pipeline as for fifty.
//
//	a wave leaves → its pipelines get their results → they bring their next steps → nine tenths are back → the next wave leaves
//
// A wave only chooses when a step leaves. The step keeps its own session number, retries and outcome.
//
// # Invariants
//
//   - With few steps in flight, no step waits.
//   - A wave leaves a slow group behind, and waits for its pipelines no longer than the last commits have taken.
//   - At most maxReadWaves pass a waiting write.
//
// See docs/decisions/0128-waves.md.
package wave

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	// maxReadWaves is one behind a commit, and one at the start of the next pipelines.
	maxReadWaves = 2
	// A wave of fullCrowds times the least crowd gains little from further steps. It leaves at once, so the processors have work meanwhile.
	fullCrowds = 8
	// A wave waits for its commits for leastPatience, and patienceFactor times as long as the first one usually takes.
	leastPatience  = 2 * time.Millisecond
	patienceFactor = 3
)

// Config is what a [Scheduler] needs. S is a step.
type Config[S any] struct {
	// Crowd returns from how many pipelines on waves pay.
	Crowd func() int
	// Send starts steps. It must not block.
	Send func(writes, reads []S)
}

// Scheduler has the steps that wait for the next wave. It has a goroutine only while the node is busy. Any goroutine may use it.
type Scheduler[S any] struct {
	cfg      Config[S]
	alone    atomic.Int32 // steps in flight that have left without a wave
	busy     atomic.Bool  // the goroutine runs; it changes under mu
	gathered tasks.Signal // missing has reached 0, or a queue is full

	// The goroutine owns these.
	usualFirst time.Duration // from a wave's start to its first commit
	took       time.Duration // by the last wave with writes

	mu            sync.Mutex
	writes, reads queue[S]
	waves         uint64 // that have left
	missing       int    // how many pipelines of the last wave the next one waits for
}

// queue is steps of one kind.
type queue[S any] struct {
	steps []S
	party *party
}

func newQueue[S any](size int) queue[S] {
	return queue[S]{steps: make([]S, 0, size), party: &party{first: tasks.NewSignal(), last: tasks.NewSignal()}}
}

// party is what the steps of a queue share.
type party struct {
	wave        uint64       // in which they have left, or 0. The scheduler's lock guards it
	left        atomic.Int32 // steps without their results
	first, last tasks.Signal // step has its results
}

// New returns an idle scheduler.
func New[S any](cfg Config[S]) *Scheduler[S] {
	return &Scheduler[S]{cfg: cfg, gathered: tasks.NewSignal(), writes: newQueue[S](0), reads: newQueue[S](0)}
}

// Busy reports whether steps leave in waves now.
func (s *Scheduler[S]) Busy() bool { return s.busy.Load() }

// Member is the state of one pipeline, which has one step at a time. The zero value is ready.
type Member struct {
	alone   *atomic.Int32 // counts its running step, if that has left without a wave
	party   *party        // of its last step in a wave, or nil
	pending bool          // that step runs
}

// EndStep says that the step has its results. It may be called again.
func (m *Member) EndStep() {
	if m.alone != nil {
		m.alone.Add(-1)
		m.alone = nil
	}
	if !m.pending {
		return
	}
	m.pending = false
	m.party.first.Send()
	left := m.party.left.Add(-1)
	if left == 0 {
		m.party.last.Send()
	}
}

// Add takes a step for the next wave. If the node is not busy, it only counts the step, and the caller must send it.
func (s *Scheduler[S]) Add(m *Member, step S, writes bool) (taken bool) {
	if !s.Busy() && int(s.alone.Load())+1 < s.cfg.Crowd() {
		s.alone.Add(1)
		m.alone = &s.alone
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if m.party != nil && m.party.wave == s.waves {
		s.countReturnLocked()
	}
	q := &s.reads
	if writes {
		q = &s.writes
	}
	q.steps = append(q.steps, step)
	q.party.left.Add(1)
	if len(q.steps) == fullCrowds*s.cfg.Crowd() {
		s.gathered.Send()
	}
	m.party = q.party
	m.pending = true
	if !s.Busy() {
		s.busy.Store(true)
		go s.run()
	}
	return true
}

func (s *Scheduler[S]) countReturnLocked() {
	s.missing--
	if s.missing == 0 {
		s.gathered.Send()
	}
}

// wave is steps that leave together.
type wave[S any] struct {
	writes, reads queue[S] // writes is zero if there are none
	awaited       bool     // the next wave waits for the pipelines of this one
}

func (s *Scheduler[S]) run() {
	for readWaves := 0; ; {
		w, found := s.take(readWaves < maxReadWaves)
		if !found {
			return
		}
		begun := time.Now()
		s.cfg.Send(w.writes.steps, w.reads.steps)
		readWaves++
		if len(w.writes.steps) > 0 {
			readWaves = 0
		}
		if w.awaited {
			s.await(w.writes.party, begun)
		}
	}
}

// take leaves the writes behind if many readers may join them soon. Without any step, the node is no longer busy.
func (s *Scheduler[S]) take(mayOnlyRead bool) (w wave[S], found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	writes, reads := len(s.writes.steps), len(s.reads.steps)
	if writes+reads == 0 {
		s.busy.Store(false)
		return w, false
	}
	s.waves++
	w.awaited = writes+reads+int(s.alone.Load()) >= s.cfg.Crowd()
	w.reads = s.dequeueLocked(&s.reads)
	onlyReads := w.awaited && mayOnlyRead && 2*reads > writes
	if writes > 0 && !onlyReads {
		w.writes = s.dequeueLocked(&s.writes)
	}
	pipelines := len(w.writes.steps) + reads
	s.missing = pipelines - pipelines/10
	select {
	case <-s.gathered:
	default:
	}
	return w, true
}

func (s *Scheduler[S]) dequeueLocked(q *queue[S]) (taken queue[S]) {
	taken = *q
	taken.party.wave = s.waves
	*q = newQueue[S](len(taken.steps))
	return taken
}

// await returns when the next wave should leave. writers is nil if the last one had none.
func (s *Scheduler[S]) await(writers *party, begun time.Time) {
	if writers != nil {
		gathered := s.awaitCommits(writers, begun)
		s.took = time.Since(begun)
		if gathered {
			return
		}
	}
	select {
	case <-s.gathered:
	case <-time.After(s.took):
	}
}

func (s *Scheduler[S]) awaitCommits(writers *party, begun time.Time) (gathered bool) {
	overdue := time.NewTimer(leastPatience + patienceFactor*s.usualFirst)
	defer overdue.Stop()
	late := false
	select {
	case <-s.gathered:
		return true
	case <-writers.first:
	case <-overdue.C:
		late = true
	}
	s.usualFirst += (time.Since(begun) - s.usualFirst) / 8
	if late {
		return false
	}
	select {
	case <-s.gathered:
		return true
	case <-writers.last:
	case <-overdue.C:
	}
	return false
}
