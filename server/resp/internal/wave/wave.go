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
	// A wave waits for its commits for leastPatience, and patienceFactor times as long as the first one usually takes.
	leastPatience  = 2 * time.Millisecond
	patienceFactor = 3
)

// Config is what a [Scheduler] needs. S is a step.
type Config[S any] struct {
	// Crowd returns from how many pipelines on waves pay.
	Crowd func() int
	// Send starts steps. It must not block, nor keep the slices.
	Send func(writes, reads []S)
}

// Scheduler has the steps that wait for the next wave. It has a goroutine only while the node is busy. Any goroutine may use it.
type Scheduler[S any] struct {
	cfg      Config[S]
	inFlight atomic.Int32 // steps that have left without a wave
	busy     atomic.Bool  // the goroutine runs; it changes under mu
	gathered tasks.Signal // the goal is reached

	// The goroutine owns these.
	usualFirst time.Duration // from a wave's start to its first commit
	took       time.Duration // by the last wave with writes

	mu      sync.Mutex
	writes  []S
	reads   []S
	commits *commits // of writes
	goal    int      // of waiting steps, or 0
}

// commits counts the writes of one wave.
type commits struct {
	left        atomic.Int32
	first, last tasks.Signal
}

func newCommits() *commits { return &commits{first: tasks.NewSignal(), last: tasks.NewSignal()} }

// New returns an idle scheduler.
func New[S any](cfg Config[S]) *Scheduler[S] {
	return &Scheduler[S]{cfg: cfg, gathered: tasks.NewSignal(), commits: newCommits()}
}

// Busy reports whether steps leave in waves now.
func (s *Scheduler[S]) Busy() bool { return s.busy.Load() }

// Ticket stands for a step in flight. The zero value is none.
type Ticket struct {
	alone   *atomic.Int32
	commits *commits
}

// End says that the step has its results. It may be called again.
func (t *Ticket) End() {
	if t.alone != nil {
		t.alone.Add(-1)
	}
	if t.commits != nil {
		t.commits.countEnd()
	}
	*t = Ticket{}
}

func (c *commits) countEnd() {
	c.first.Send()
	left := c.left.Add(-1)
	if left == 0 {
		c.last.Send()
	}
}

// Add takes a step for the next wave. If the node is not busy, it only counts the step, and the caller must send it.
func (s *Scheduler[S]) Add(step S, writes bool) (_ Ticket, taken bool) {
	if !s.Busy() && int(s.inFlight.Load())+1 < s.cfg.Crowd() {
		s.inFlight.Add(1)
		return Ticket{alone: &s.inFlight}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var ticket Ticket
	if writes {
		s.writes = append(s.writes, step)
		s.commits.left.Add(1)
		ticket.commits = s.commits
	} else {
		s.reads = append(s.reads, step)
	}
	if len(s.writes)+len(s.reads) == s.goal {
		s.gathered.Send()
	}
	if !s.Busy() {
		s.busy.Store(true)
		go s.run()
	}
	return ticket, true
}

// wave is steps that leave together.
type wave[S any] struct {
	writes, reads []S
	commits       *commits // nil without writes
	awaits        bool     // the next wave waits for the pipelines of this one
}

func (s *Scheduler[S]) run() {
	for readWaves := 0; ; {
		w, found := s.take(readWaves < maxReadWaves)
		if !found {
			return
		}
		begun := time.Now()
		s.cfg.Send(w.writes, w.reads)
		readWaves++
		if w.commits != nil {
			readWaves = 0
		}
		if w.awaits {
			s.await(w.commits, begun)
		}
	}
}

// take leaves the writes behind if many readers may join them soon. Without any step, the node is no longer busy.
func (s *Scheduler[S]) take(mayOnlyRead bool) (w wave[S], found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	waiting := len(s.writes) + len(s.reads)
	if waiting == 0 {
		s.goal = 0
		s.busy.Store(false)
		return w, false
	}
	pipelines := waiting + int(s.inFlight.Load())
	w.awaits = pipelines >= s.cfg.Crowd()
	s.goal = pipelines - pipelines/10
	select {
	case <-s.gathered:
	default:
	}
	w.reads = s.reads
	s.reads = make([]S, 0, len(w.reads))
	onlyReads := w.awaits && mayOnlyRead && 2*len(w.reads) > len(s.writes)
	if onlyReads || len(s.writes) == 0 {
		return w, true
	}
	w.writes = s.writes
	w.commits = s.commits
	s.writes = make([]S, 0, len(w.writes))
	s.commits = newCommits()
	return w, true
}

// await returns when the next wave should leave. c is nil if the last one had no writes.
func (s *Scheduler[S]) await(c *commits, begun time.Time) {
	if c != nil {
		gathered := s.awaitCommits(c, begun)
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

func (s *Scheduler[S]) awaitCommits(c *commits, begun time.Time) (gathered bool) {
	overdue := time.After(leastPatience + patienceFactor*s.usualFirst)
	select {
	case <-c.first:
		s.usualFirst += (time.Since(begun) - s.usualFirst) / 8
	case <-overdue:
		s.usualFirst += (time.Since(begun) - s.usualFirst) / 8
		return false
	}
	select {
	case <-s.gathered:
		return true
	case <-c.last:
	case <-overdue:
	}
	return false
}
