package forecast

import (
	"math"
	"slices"

	"github.com/ringraft/ringraft/rule"
)

// This file orders the events of a group's replicas, and keeps the sample within its budget. replay.go applies the events.

const (
	// halfLife is the time after which a read counts half.
	halfLife = 30 * 60_000
	// delaySteps is how many steps a write waits for the reads that followers have served before it.
	delaySteps = 2
	// A rule's sampling rate doubles after it has used under 1/sparseShare of its part of the budget for sparseTime.
	sparseShare = 8
	sparseTime  = 10 * 60_000
)

// Group describes the real cache.
type Group struct {
	Memory
	Rules []Rule // the first has the keys without a rule
}

// Memory is the use of a limit.
type Memory struct {
	Limit int64 // 0 is none
	Bytes int64
	Kept  int64 // the part of Bytes that cannot be evicted
}

func (m Memory) fullerThan(share float64) bool {
	return m.Limit != 0 && float64(m.Bytes) > share*float64(m.Limit)
}

// Rule describes the keys of one rule in the real cache. Its limit is the group's share of the quota.
type Rule struct {
	Memory
	Prefix        string
	Policy        rule.Policy
	VolatileFirst bool   // keys with a TTL are evicted first
	Volatile      int64  // the evictable part of Bytes that has a TTL
	Hits, Misses  uint64 // at this replica, since its start
}

func (r *Rule) sparedBytes() int64 {
	if !r.VolatileFirst {
		return 0
	}
	return r.Bytes - r.Kept - r.Volatile
}

// Budget bounds the memory and the CPU time of a model.
type Budget struct {
	Keys   int
	Events int // per step
}

// Model simulates one group at all sizes. It is not safe for concurrent use. Other rules need a new model.
type Model struct {
	budget Budget
	real   Group
	caches [Sizes]cache
	rules  []ruleSample
	keys   map[uint16]map[uint64]*key // by database and hash. Each is in the real cache or a simulated one
	length int                        // of all keys

	pending  []*Batch
	arrivals int                // of events
	indexes  [delaySteps]uint64 // that the leader had at the last steps, the oldest first
	now      int64              // of the last step
	fadedAt  int64
	seconds  float64 // that the counts cover. They fade like these
}

// ruleSample is the state of one rule in a model.
type ruleSample struct {
	counts Counts
	shift  uint8
	keys   int
	events int   // in this step
	busyAt int64 // when the sample last was not sparse

	since      int64       // earlier accesses are not known
	partial    [Sizes]bool // a key that the model does not know may or may not be in a cache of this size
	evicts     [Sizes]bool // this cache has evicted a key since then
	longestTTL int64       // of the writes since then. A key without a TTL has the longest

	// Misses of keys that a simulated cache had, and how many of them a write followed.
	misses, refills float64
}

// NewModel returns a model that knows no key yet.
func NewModel(real Group, budget Budget, now int64) *Model {
	m := &Model{budget: budget, rules: make([]ruleSample, len(real.Rules)), keys: map[uint16]map[uint64]*key{}, now: now, fadedAt: now}
	for size := range m.caches {
		c := &m.caches[size]
		c.rules = slices.Repeat([]pool{{level: rulePool}}, len(real.Rules))
		c.dropped = func(k *key, evicted bool) { m.dropped(k, size, evicted) }
		for i := range real.Rules {
			c.growUnseen(i, real.Rules[i].sparedBytes())
		}
	}
	m.Configure(real, budget)
	for i := range m.rules {
		m.beginHistory(i)
	}
	return m
}

// nearlyFull is the share of its limit from which a cache may have evicted keys.
const nearlyFull = 0.9

func (m *Model) beginHistory(rule int) {
	r := &m.rules[rule]
	r.since = m.now
	r.busyAt = m.now
	r.evicts = [Sizes]bool{}
	r.longestTTL = 0
	for size := range Sizes {
		share := min(Factor(size), nearlyFull)
		r.partial[size] = size != Current && (m.real.fullerThan(share) || m.real.Rules[rule].fullerThan(share))
	}
}

// Configure takes the current limits and sizes. The rules must be those of NewModel.
func (m *Model) Configure(real Group, budget Budget) {
	m.real = real
	m.budget = budget
	for size := range m.caches {
		c := &m.caches[size]
		c.group.limit = int64(Factor(size) * float64(real.Limit))
		c.group.kept = real.Kept
		for i := range real.Rules {
			r := &real.Rules[i]
			c.rules[i].limit = int64(Factor(size) * float64(r.Limit))
			c.rules[i].kept = r.Kept
			c.growUnseen(i, min(r.sparedBytes()-c.rules[i].unseen, 0))
		}
	}
}

// Shifts returns the sampling rates, for the samplers of all replicas.
func (m *Model) Shifts() []uint8 {
	shifts := make([]uint8, len(m.rules))
	for i := range m.rules {
		shifts[i] = m.rules[i].shift
	}
	return shifts
}

// These bound the queue, in case that steps stall.
const (
	maxPendingBatches = 1024
	maxPendingSteps   = 4 * (delaySteps + 1)
)

// Add queues a replica's batch, and keeps its memory.
func (m *Model) Add(b Batch) {
	for rule, shift := range b.Shifts {
		if int(rule) < len(m.rules) && shift > m.rules[rule].shift {
			m.setShift(int(rule), shift)
		}
	}
	queued := 0
	for _, earlier := range m.pending {
		queued += len(earlier.Events)
	}
	if len(m.pending) >= maxPendingBatches || queued > maxPendingSteps*m.budget.Events {
		return
	}
	for i := range b.Events {
		m.arrivals++
		b.Events[i].sequence = m.arrivals
	}
	m.pending = append(m.pending, &b)
}

// Step replays the events that are due. index is the last log entry that the leader has applied. Each replica must add its batch
// once per step.
func (m *Model) Step(index uint64, now int64) {
	m.now = now
	through := m.indexes[0]
	copy(m.indexes[:], m.indexes[1:])
	m.indexes[delaySteps-1] = index
	if len(m.pending) == 0 {
		return
	}
	m.fade()
	isDue := func(e *Event) bool { return e.position() <= 2*through }
	var due []*Event
	for _, b := range m.pending {
		for i := range b.Events {
			if isDue(&b.Events[i]) {
				due = append(due, &b.Events[i])
			}
		}
	}
	slices.SortFunc(due, compareEvents)
	for _, e := range due {
		m.replay(e)
		if m.length > m.budget.Keys {
			m.halveLargest(func(r *ruleSample) int { return r.keys })
		}
	}
	for _, b := range m.pending {
		b.Events = slices.DeleteFunc(b.Events, func(e Event) bool { return isDue(&e) })
		if b.Index <= through {
			m.addTotals(b.Totals)
			b.Totals = nil
		}
	}
	m.pending = slices.DeleteFunc(m.pending, func(b *Batch) bool { return len(b.Events)+len(b.Totals) == 0 })
	m.adaptRates()
}

func (m *Model) addTotals(totals []Total) {
	for _, t := range totals {
		if int(t.Rule) < len(m.rules) {
			m.rules[t.Rule].counts.Reads += float64(t.Hits + t.Misses)
			m.rules[t.Rule].counts.Hits += float64(t.Hits)
		}
	}
}

func (m *Model) fade() {
	factor := math.Exp2(-float64(max(m.now-m.fadedAt, 0)) / halfLife)
	m.fadedAt = m.now
	m.seconds = m.seconds*factor + (1-factor)*halfLife/1000/math.Ln2
	for i := range m.rules {
		r := &m.rules[i]
		r.counts.fade(factor)
		r.misses *= factor
		r.refills *= factor
	}
}

// adaptRates lowers a rate if the step had too many events, and raises those that an old burst has left too low.
func (m *Model) adaptRates() {
	events, thinned := 0, 0
	for i := range m.rules {
		events += m.rules[i].events
		thinned += int(bit(m.rules[i].shift > 0))
	}
	for events > m.budget.Events {
		r := m.halveLargest(func(r *ruleSample) int { return r.events })
		events -= r.events - r.events/2
		r.events /= 2
	}
	for i := range m.rules {
		r := &m.rules[i]
		sparse := r.keys*sparseShare*thinned < m.budget.Keys && r.events*sparseShare*thinned < m.budget.Events
		r.events = 0
		r.counts.Keys = max(r.counts.Keys, float64(r.keys))
		if r.shift == 0 || !sparse {
			r.busyAt = m.now
		}
		if m.now-r.busyAt >= sparseTime {
			m.setShift(i, r.shift-1)
			m.beginHistory(i)
		}
	}
}

func (m *Model) halveLargest(measure func(*ruleSample) int) *ruleSample {
	largest := 0
	for i := range m.rules {
		if measure(&m.rules[i]) > measure(&m.rules[largest]) {
			largest = i
		}
	}
	m.setShift(largest, m.rules[largest].shift+1)
	return &m.rules[largest]
}

func (m *Model) setShift(rule int, shift uint8) {
	r := &m.rules[rule]
	doubles := shift < r.shift
	r.shift = min(shift, maxShift)
	r.counts.Keys = 0
	r.busyAt = m.now
	for _, keys := range m.keys {
		for _, k := range keys {
			if int(k.rule) != rule {
				continue
			}
			if !r.samples(k.hash) {
				m.forget(k)
				continue
			}
			m.resize(k, k.size)
			for size := range m.caches {
				if doubles && k.items[size].spared { // it stood for another key too, which is now sampled itself
					m.caches[size].growUnseen(rule, k.cost)
				}
			}
		}
	}
}

func (r *ruleSample) samples(hash uint64) bool {
	return r.shift < maxShift && uint32(hash)&maskOf(r.shift) == 0
}

// weight is the number of keys for which a sampled one stands.
func (r *ruleSample) weight() float64 { return float64(uint64(1) << r.shift) }

// Counts returns the results of the rules that had recent reads or evictions.
func (m *Model) Counts() []Counts {
	m.fade()
	var all []Counts
	half := &m.caches[0]
	for i := range m.rules {
		r := &m.rules[i]
		c := r.counts
		c.Prefix = m.real.Rules[i].Prefix
		c.Default = i == 0
		c.Policy = m.real.Rules[i].Policy
		c.Seconds = m.seconds
		c.Complete = r.shift == 0
		c.HalfTooSmall = half.group.kept > half.group.limit || half.rules[i].limit != 0 && half.rules[i].kept > half.rules[i].limit
		if c.Reads+c.Evicted >= 0.5 {
			all = append(all, c)
		}
	}
	return all
}
