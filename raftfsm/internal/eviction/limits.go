package eviction

import (
	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/internal/op"
)

// A share of n is one in n bytes of the group's limit, or of a quota.
const (
	marginShare     = 32                   // see [Limits.Margin]
	eventsShare     = 4                    // events of outboxes beyond it are evicted first
	answersShare    = 10                   // answers under idempotency keys beyond it are refused
	overcommitShare = claim.OverdraftShare // for op.SmallOverdraft
)

const (
	// unbounded is more bytes than any group has.
	unbounded = 1 << 60
	// minTableReserve is the memory for sessions and transactions in a small group, in bytes.
	minTableReserve = 128 << 10
	// extraStaged is how much larger than the group its staged transactions may be, in bytes. One that deletes names each key twice.
	extraStaged = 32 << 20
)

// Usage has the logical bytes of a group.
//
// Every write builds a Usage and a [Limits]. With at most four fields each, the compiler keeps them in registers.
type Usage struct {
	Records  int64
	Staged   int64 // the part of Records in pieces of large transactions, and in drafts of strings
	Tables   int64 // sessions and transactions
	Prepared int64 // the part of Tables in prepared transactions
}

// Total returns all bytes.
func (u Usage) Total() int64 { return u.Records + u.Tables }

// Committed returns the bytes that eviction keeps within the limit. A pending write may still be refused, so it must evict nothing.
func (b Behavior) Committed(u Usage) int64 {
	if b.CountsPendingWrites() {
		return u.Total()
	}
	return u.Total() - u.Staged - u.Prepared
}

// Unevictable returns the bytes beside which a write must fit.
func (b Behavior) Unevictable(u Usage, evictable int64) int64 {
	if b.CountsPendingWrites() {
		return u.Total() - evictable
	}
	return u.Total() - u.Staged - evictable
}

// Limits computes the limits of a group, in bytes.
type Limits struct {
	Behavior
	Classifying bool  // changed rules are being applied
	Metadata    int64 // bytes of the records of elections, splits and restores
}

// Margin is how far a group may exceed its limit while it applies rules, for sessions under rules, and for a restore.
func (l Limits) Margin() int64 { return l.settings.MaxBytes / marginShare }

// Max is the group's limit. It has the margin while records are unclassified, so that writes need not wait for that to end.
func (l Limits) Max() int64 {
	if l.Classifying {
		return l.settings.MaxBytes + l.Margin()
	}
	return l.settings.MaxBytes
}

// Idle is the limit while no record is stored. It keeps sessions and elections from evicting keys.
func (l Limits) Idle(u Usage) int64 {
	limit := l.Max()
	if l.ReservesForTables() {
		limit += min(u.Tables-u.Prepared, l.TableReserve())
	}
	if l.ExemptsMetadata() {
		limit += l.Metadata
	}
	return limit
}

// TableReserve is what sessions and transactions may have, however full the group is.
func (l Limits) TableReserve() int64 { return max(l.Margin(), minTableReserve) }

// Staged bounds [Usage.Staged]. Whether a staged write fits the group is known only when it is applied.
func (l Limits) Staged(u Usage) int64 { return max(l.settings.MaxBytes, l.Committed(u)) + extraStaged }

// Events is what the events of outboxes keep in a full group.
func (l Limits) Events() int64 { return l.settings.MaxBytes / eventsShare }

// Answers bounds the answers under idempotency keys, and the other protected records of nodes.
func (l Limits) Answers() int64 { return l.settings.MaxBytes / answersShare }

// Overcommit returns a limit or a quota for a write that may exceed it.
func Overcommit(limit int64, by op.Overdraft) int64 {
	switch by {
	case op.SmallOverdraft:
		return limit + limit/overcommitShare
	case op.FullOverdraft:
		return unbounded
	}
	return limit
}
