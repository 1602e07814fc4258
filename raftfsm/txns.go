package raftfsm

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// This file tells a node about unfinished work: transactions, prefix locks, and elements on their way to clients.

// Unresolved is work that a transaction's coordinator has left undone.
type Unresolved struct {
	Attempt      op.Attempt
	Slot         uint16   // one of the part's slots, if it is a part
	Part         bool     // the home group is to be asked, else Participants are to be told
	Participants []uint16 // of a decision to commit
	Moved        bool     // the decision is left over from before the group was divided: another group carries it out
}

// Abandoned returns up to limit attempts that are not finished here: those whose deadline is past by clock, in ms since the Unix epoch, and
// those whose coordinator is gone. gone may be nil.
func (f *Txns) Abandoned(clock int64, limit int, gone func(op.Attempt) bool) (left []Unresolved) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	now := max(f.state.Records().Now(), clock)
	for _, r := range f.state.Txns().Unfinished() {
		if r.Due > now && gone == nil || len(left) == limit {
			break
		}
		if r.Due > now && !gone(r.Attempt) {
			continue
		}
		if r.Part != nil {
			left = append(left, Unresolved{Attempt: r.Attempt, Part: true, Slot: f.state.Records().Hash().SlotOf(r.Part.Keys[0])})
		} else {
			owned := f.state.Records().Owned()
			moved := owned.Open == 0 && owned.Gone.Has(r.Attempt.Home)
			left = append(left, Unresolved{Attempt: r.Attempt, Participants: r.Decision.Participants, Moved: moved})
		}
	}
	return left
}

// Committed returns what finishes the transactions that this group has committed, and whose other groups may not have finished.
func (f *Txns) Committed() (parts []txnop.Finish) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	for _, r := range f.state.Txns().Unfinished() {
		if r.Decision == nil {
			continue
		}
		for _, slot := range r.Decision.Participants {
			parts = append(parts, txnop.Finish{Attempt: r.Attempt, OnSlot: slot, Commit: true})
		}
	}
	return parts
}

// Prepared reports whether the group has a part in an attempt that it has not finished.
func (f *Txns) Prepared(a op.Attempt) bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	p, known := f.state.Part(a)
	return known && !p.Finished
}

// PreparedQuietly reports whether the group has an unfinished part of an attempt, and nobody needs its results.
func (f *Txns) PreparedQuietly(a op.Attempt) bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	part := f.state.Txns().Part(a)
	return part != nil && part.Quiet
}

// HasLocks reports whether any transaction is prepared.
func (f *Txns) HasLocks() bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.NumLocked() > 0
}

// AwaitFinished waits for the quiet transactions that are prepared now.
func (f *Txns) AwaitFinished(ctx context.Context) error {
	f.mu.RLock()
	parts := slices.Clone(f.state.Txns().Unfinished())
	f.mu.RUnlock()
	for _, part := range parts {
		for released := f.unfinished(part); released != nil; released = f.unfinished(part) {
			select {
			case <-released:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
	return nil
}

// unfinished returns a channel to wait on if r is still a quiet part with writes, and otherwise nil.
func (f *Txns) unfinished(r *txns.Record) (released <-chan struct{}) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if now := f.state.Txns().Part(r.Attempt); r.Part != nil && now != nil && now.Quiet && len(now.Part.Effects) > 0 {
		return f.released
	}
	return nil
}

// PrefixLocks returns the locks at the last complete entry, without waiting for the next one. Some may have expired. The caller must not
// change them.
func (f *FSM) PrefixLocks() []prefixlock.Lock {
	if locks := f.prefixLocks.Load(); locks != nil {
		return *locks
	}
	return nil
}

// Undelivered returns up to limit operations that put back elements whose clients have not got them in time. clock is in ms since the Unix
// epoch. gone reports whether the node that has popped them is gone. Then there is less time.
func (f *Txns) Undelivered(clock int64, limit int, gone func(op.DeliverySource) bool) (back []op.Requeue) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	now := max(f.state.Records().Now(), clock)
	for _, key := range f.state.Records().Deliveries().Before(now + op.DeliveryTime - op.GoneTime) {
		rec, _ := f.state.Peek(key)
		o, ok := op.RequeueOf(key, rec.Value)
		if ok && (op.DeliveryDue(rec.Value) <= now || gone(o.Source())) && len(back) < limit {
			back = append(back, o)
		}
	}
	return back
}
