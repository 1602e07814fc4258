package forecast

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

// A rule with the shift s samples one in 2^s keys: those whose hash ends in s zero bits. At maxShift it samples none.
const maxShift = 31

// maxRules counts those of prefixes, those of databases, and the keys without a rule.
const maxRules = rule.MaxRules + database.Count + 1

func maskOf(shift uint8) uint32 { return 1<<shift - 1 }

// Sampler collects the events of sampled keys at one replica. Any goroutine may use it. It collects nothing before Configure.
type Sampler struct {
	// States counts the states of the replica. A snapshot or a restore replaces all keys without events.
	States atomic.Uint64

	reads, writes atomic.Bool // whether it collects them
	active        atomic.Bool // a key was read since the last Drain
	masks         [maxRules]atomic.Uint32
	index         atomic.Uint64

	mu       sync.Mutex
	capacity int // of events
	events   Events
	flushes  map[uint16]Event // the last one of each database
	shifts   []uint8
	lowered  map[uint16]uint8 // see Batch.Shifts
}

// Configure sets how many events fit between two calls of Drain. Only a leader needs the writes.
func (s *Sampler) Configure(capacity int, writes bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.capacity = capacity
	s.reads.Store(true)
	s.writes.Store(writes)
}

// SetShifts sets the sampling rates of all rules. A rate that was lowered since the last Drain does not rise.
func (s *Sampler) SetShifts(shifts []uint8) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shifts = slices.Clone(shifts[:min(len(shifts), maxRules)])
	for rule := range s.shifts {
		s.shifts[rule] = max(s.shifts[rule], s.lowered[uint16(rule)])
		s.masks[rule].Store(maskOf(s.shifts[rule]))
	}
}

// WantsRead reports whether a read of a key must be added. s may be nil.
func (s *Sampler) WantsRead(rule int, hash uint64) bool {
	if s == nil {
		return false
	}
	if !s.active.Load() {
		s.active.Store(true)
	}
	return s.Samples(rule, hash) && s.reads.Load()
}

// WantsWrites reports whether changes of sampled keys must be added. s may be nil.
func (s *Sampler) WantsWrites() bool { return s != nil && s.writes.Load() }

// Samples reports whether a key is in the sample.
func (s *Sampler) Samples(rule int, hash uint64) bool { return uint32(hash)&s.masks[rule].Load() == 0 }

// SetIndex notes that a log entry is complete.
func (s *Sampler) SetIndex(index uint64) { s.index.Store(index) }

// Add collects the event of a sampled key.
func (s *Sampler) Add(e Event) {
	e.index = s.index.Load()
	s.mu.Lock()
	defer s.mu.Unlock()
	if int(e.Rule) >= len(s.shifts) || s.shifts[e.Rule] >= maxShift {
		return
	}
	s.events = append(s.events, e)
	if len(s.events) > s.capacity {
		s.halveBusiestLocked()
	}
}

func (s *Sampler) halveBusiestLocked() {
	counts := make([]int, len(s.shifts))
	for _, e := range s.events {
		if int(e.Rule) < len(counts) {
			counts[e.Rule]++
		}
	}
	rule := slices.Index(counts, slices.Max(counts))
	s.shifts[rule] = min(s.shifts[rule]+1, maxShift)
	s.masks[rule].Store(maskOf(s.shifts[rule]))
	if s.lowered == nil {
		s.lowered = map[uint16]uint8{}
	}
	s.lowered[uint16(rule)] = s.shifts[rule]
	s.events = slices.DeleteFunc(s.events, func(e Event) bool {
		return !s.Samples(int(e.Rule), e.Hash) || int(e.Rule) == rule && s.shifts[rule] == maxShift
	})
}

// Flush notes that a database was emptied. s may be nil.
func (s *Sampler) Flush(database int, now int64) {
	if !s.WantsWrites() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.flushes == nil {
		s.flushes = map[uint16]Event{}
	}
	s.flushes[uint16(database)] = Event{Kind: flushDB, Database: uint16(database), Time: now, index: s.index.Load()}
}

// Drain returns the collected events, without totals. active is false if there is none, and no key was read.
func (s *Sampler) Drain() (b Batch, active bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b = Batch{Events: s.events, Shifts: s.lowered, Index: s.index.Load()}
	s.events = make(Events, 0, len(b.Events)+len(b.Events)/8)
	for _, e := range s.flushes {
		b.Events = append(b.Events, e)
	}
	s.flushes = nil
	s.lowered = nil
	read := s.active.Swap(false)
	return b, read || len(b.Events) > 0 || len(b.Shifts) > 0
}
