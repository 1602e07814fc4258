package limits

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm/internal/eviction"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/sessions"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// Meter measures a group against its limit. Its exported methods change nothing.
type Meter struct {
	records  *records.Table
	sessions *sessions.Table
	txns     *txns.Table
	command  command
}

// command describes the command that is being applied. It is in no snapshot and no digest.
type command struct {
	backlog int // how many more records its entry may remove for a lowered limit

	// Evictor.Begin resets these for each operation.
	bytesBefore    int64  // Committed at the beginning
	stampBefore    uint64 // records with higher stamps are the command's own, and are evicted last
	evicts         bool   // it has stored a record or lowered the limit, so eviction.Limits.Idle does not apply
	sparesSessions bool   // eviction.Limits.Idle applies, whatever it stores
	evictionDue    bool   // Evictor.End must evict

	// The function that sets one of these also takes it back. So they are zero between commands.
	reserved   int64        // bytes to be left for its answer
	together   bool         // eviction waits for the end of Evictor.Together
	freeing    bool         // it removes the pages of a tombstone, and needs no admission
	overcommit op.Overdraft // how far it may exceed the limits
	// admitted means that the whole write has passed the memory check. Store must not refuse it now: half of a transaction would remain.
	admitted bool
}

// New returns the parts that keep one state within its limit. pages is that state. It is only for op.RemovePages, which rewrites the
// inner pages of a tree as any operation would.
func New(r *records.Table, s *sessions.Table, t *txns.Table, pages op.State) (*Meter, *Admission, *Evictor) {
	meter := &Meter{records: r, sessions: s, txns: t}
	ended := expirer{meter, pages}
	return meter, &Admission{ended}, &Evictor{ended}
}

// Limits returns the limits and shares of the group.
func (m *Meter) Limits() eviction.Limits {
	return eviction.Limits{Behavior: m.records.Behavior(), Classifying: m.records.Order().Classifying(), Metadata: m.records.Census().GroupBytes()}
}

// Usage returns the logical bytes that count for the limit.
func (m *Meter) Usage() eviction.Usage {
	return eviction.Usage{
		Records:  m.records.Cache().Bytes() - m.records.Census().FreeBytes(),
		Staged:   m.records.Census().StagedBytes(),
		Tables:   m.sessions.Bytes() + m.txns.Bytes(),
		Prepared: m.txns.PreparedBytes(),
	}
}

// Committed leaves out the writes that are not complete.
func (m *Meter) Committed() int64 { return m.records.Behavior().Committed(m.Usage()) }

// Unevictable includes the bytes reserved for the answer to the current command.
func (m *Meter) Unevictable() int64 {
	return m.records.Behavior().Unevictable(m.Usage(), m.evictable()) + m.command.reserved
}

// evictable returns how many bytes eviction can free. Under rules, events keep their share.
func (m *Meter) evictable() int64 {
	partitions := m.records.Partitions()
	if m.records.Behavior().KeepsEvents() {
		return partitions.Evictable()
	}
	events := m.records.Cache().EventBytes()
	if partitions.Ruled() {
		events = max(0, events-m.Limits().Events())
	}
	return partitions.Evictable() + events
}

// Kept returns the bytes that no eviction frees. While the pages of a removed collection remain, it counts only the keys of clients,
// since nothing counts those pages apart.
func (m *Meter) Kept() (kept int64) {
	if !m.hasTombstones() {
		return m.Unevictable() - m.txns.PreparedBytes()
	}
	partitions := m.records.Partitions()
	for i := range partitions.Partitions() {
		kept += partitions.At(i).Unevictable
	}
	return kept
}

func (m *Meter) hasTombstones() bool {
	next, _ := m.records.Cache().NextDeadline()
	return next.Kind == uint8(op.GhostKind) && next.Deadline == op.GhostDeadline
}

// Occupancy returns the bytes that an undo must leave within the group's limit. shrinking says that sweeps have yet to remove flushed or moved
// records, or the pages of removed keys.
func (m *Meter) Occupancy() (bytes int64, shrinking bool) {
	next, _ := m.records.Cache().NextDeadline()
	bytes = m.Committed()
	if m.records.Behavior().UndoIgnoresTables() {
		bytes -= m.Limits().Idle(m.Usage()) - m.Limits().Max()
	}
	return bytes, next.Deadline == op.GhostDeadline || m.records.Flushes().Pending() || m.records.Owned().HasForeign()
}

// SweepDue reports whether a sweep at a time would remove something.
func (m *Meter) SweepDue(now int64) bool {
	t := m.records
	if t.Owned().Following() {
		return false
	}
	next, _ := t.Cache().NextDeadline()
	hasEnded := records.Past(next.Deadline, now) || m.sessions.Due(now) != nil || m.txns.HasDue(now)
	return hasEnded || t.Owned().HasForeign() || t.Flushes().Pending() || t.Order().Classifying() || m.overdue()
}

// overdue reports whether a lowered limit has left something to be evicted.
func (m *Meter) overdue() bool {
	p := m.records.Partitions()
	return p.NextOverQuota(0) < p.Partitions() || m.Committed() > m.Limits().Idle(m.Usage()) && m.evictable() > 0
}

// Ruled reports whether the group has rules, or records that still count for earlier ones.
func (m *Meter) Ruled() bool {
	return m.records.Partitions().Ruled() || m.records.Order().Classifying()
}

// Fits reports whether admission would find room without removing anything.
func (m *Meter) Fits(grow int64) bool {
	if m.command.admitted {
		return true
	}
	limit := m.Limits().Max()
	if m.command.sparesSessions {
		limit = m.Limits().Idle(m.Usage()) + m.command.reserved
	}
	return m.Unevictable()+grow <= eviction.Overcommit(limit, m.command.overcommit)
}

// mustFree reports whether a record must go before grow more bytes fit. If only a lowered limit is the cause, each call uses up some backlog.
func (m *Meter) mustFree(grow int64) bool {
	usage, limits := m.Usage(), m.Limits()
	bytes := limits.Committed(usage) + grow
	idle := !m.command.evicts || m.command.sparesSessions
	if bytes <= limits.Max() || idle && bytes <= limits.Idle(usage) {
		return false
	}
	if bytes <= m.command.bytesBefore {
		m.command.backlog--
		return m.command.backlog >= 0
	}
	return true
}

// exempt reports whether records with some traits are stored now however full the group is, without an eviction.
func (m *Meter) exempt(traits records.Traits) bool {
	return m.command.freeing || traits.Has(records.OfGroup) && m.records.Behavior().ExemptsMetadata()
}
