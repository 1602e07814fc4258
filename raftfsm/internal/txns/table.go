package txns

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
)

// Table holds a group's records of transactions.
type Table struct {
	byKey map[string]*Record
	locks map[string]*Record // the keys that are locked, with their part if it writes them, and otherwise nil

	// Each record is in one of these.
	open      queue
	parts     queue // finished
	decisions queue // carried out

	ended endedTxns // no longer among the records

	numParts, numDecisions int

	bytes         int64  // logical, of all records
	preparedBytes int64  // the part of bytes for parts that are not finished
	sum           uint64 // of all their terms
}

// New returns an empty table.
func New() Table {
	return Table{byKey: map[string]*Record{}, locks: map[string]*Record{}, ended: endedTxns{outcomes: map[txnID]op.Outcome{}}}
}

// Bytes returns the logical bytes of all records and ended transactions.
func (t *Table) Bytes() int64 { return t.bytes }

// PreparedBytes returns the part of Bytes that unfinished parts have.
func (t *Table) PreparedBytes() int64 { return t.preparedBytes }

// Digest returns the sum of the terms of all records and ended transactions.
func (t *Table) Digest() uint64 { return t.sum }

// NumParts counts the prepared and the finished parts.
func (t *Table) NumParts() int { return t.numParts }

// NumDecisions counts the decisions, without the ended transactions.
func (t *Table) NumDecisions() int { return t.numDecisions }

// Part returns the record of the group's part in an attempt, or nil.
func (t *Table) Part(a op.Attempt) *Record { return t.byKey[partKey(a)] }

// Decision returns the record of a transaction's decision, or nil.
func (t *Table) Decision(id []byte) *Record { return t.byKey[decisionKey(id)] }

// Unfinished returns the records that have work left, ordered by Due. The slice is valid until the next change.
func (t *Table) Unfinished() []*Record { return t.open }

func (t *Table) queue(r *Record) *queue {
	switch {
	case r.open:
		return &t.open
	case r.Part != nil:
		return &t.parts
	}
	return &t.decisions
}

// Put keeps r in the place of a record with its key, if there is one.
func (t *Table) Put(r *Record) {
	for _, e := range r.ended {
		t.end(e)
	}
	if r.ended != nil {
		return
	}
	if old, ok := t.byKey[r.Key]; ok {
		t.Remove(old)
	}
	t.byKey[r.Key] = r
	for _, key := range r.Locks {
		t.locks[string(key)] = nil
	}
	for i := 0; r.Part != nil && i < len(r.Part.Effects); i++ {
		if key := r.Part.Effects[i].Key; t.Locked(key) {
			t.locks[string(key)] = r
		}
	}
	t.queue(r).add(r)
	t.count(r, 1)
}

// NumLocked counts the locked keys.
func (t *Table) NumLocked() int { return len(t.locks) }

// LockedKeys returns the locked keys in ascending order.
func (t *Table) LockedKeys() []string { return slices.Sorted(maps.Keys(t.locks)) }

// AnyLock reports whether some locked key matches. The writer is nil if the key's part only reads it.
func (t *Table) AnyLock(matches func(key string, writer *Record) bool) bool {
	for key, writer := range t.locks { // any order: one that is found is enough
		if matches(key, writer) {
			return true
		}
	}
	return false
}

// Locked reports whether a prepared part has locked key.
func (t *Table) Locked(key []byte) bool {
	_, locked := t.locks[string(key)]
	return locked
}

// WriterOf returns the prepared part that writes a key, or nil. A part that creates the key and deletes it again has no effect on the key
// itself, only an op.Transient.
func (t *Table) WriterOf(hash op.Hash, key []byte) *Record {
	writer, locked := t.locks[string(key)]
	if locked && writer == nil {
		return t.locks[string(hash.WatchKey(key))]
	}
	return writer
}

// WithEffectOn is WriterOf without the parts that leave only an op.Transient.
func (t *Table) WithEffectOn(key []byte) *Record { return t.locks[string(key)] }

// AmendmentOf returns the effect of a prepared part that needs the stored value of a key, or nil.
func (t *Table) AmendmentOf(hash op.Hash, key []byte) *op.Effect {
	writer := t.locks[string(key)]
	if writer == nil || !writer.amends {
		return nil
	}
	place, _ := writer.EffectOn(hash, key)
	if !place.Effect.Amends {
		return nil
	}
	return place.Effect
}

// Remove takes a record out of the table, and unlocks its keys.
func (t *Table) Remove(r *Record) {
	delete(t.byKey, r.Key)
	for _, key := range r.Locks {
		delete(t.locks, string(key))
	}
	t.queue(r).remove(r)
	t.count(r, -1)
}

// HasDue reports whether ForgetDue would forget something.
func (t *Table) HasDue(now int64) bool {
	ended := t.ended.queue
	return t.due(now) != nil || len(ended) > 0 && ended[0].at+op.DecisionTTL <= now
}

// ForgetDue forgets the record that ends first, if its end has come.
func (t *Table) ForgetDue(now int64) bool {
	return t.forget(t.due(now)) || t.forgetEnded(now-op.DecisionTTL+1)
}

// ForgetDecision forgets the decision that ends first, if its attempt is too late for
// its coordinator or caller to be still waiting for it.
func (t *Table) ForgetDecision(now int64) bool {
	if len(t.decisions) == 0 || t.decisions[0].Attempt.Deadline+op.TxnLateness >= now {
		return false
	}
	return t.forget(t.decisions[0])
}

// ForgetPart forgets the finished part that ends first, if its end has come.
func (t *Table) ForgetPart(now int64) bool { return t.forget(t.parts.due(now)) }

// forget removes r, and reports whether it is a record. r may be nil.
func (t *Table) forget(r *Record) bool {
	if r != nil {
		t.Remove(r)
	}
	return r != nil
}

// count adds or, with a sign of -1, takes off what r counts.
func (t *Table) count(r *Record, sign int) {
	if r.Part != nil {
		t.numParts += sign
	} else {
		t.numDecisions += sign
	}
	if r.Part != nil && r.open {
		t.preparedBytes += int64(sign) * r.Bytes
	}
	t.bytes += int64(sign) * r.Bytes
	t.sum += uint64(sign) * r.Digest()
}

// due returns the record to forget first, nil if none may be forgotten yet.
func (t *Table) due(now int64) *Record {
	part, decision := t.parts.due(now), t.decisions.due(now)
	if part == nil || decision != nil && byDue(decision, part) < 0 {
		return decision
	}
	return part
}

// Records returns the records, which never change, in any order.
func (t *Table) Records() []*Record {
	return slices.Concat(t.ended.blocks(), t.open, t.parts, t.decisions)
}

// Sort gives records the order of a snapshot.
func Sort(list []*Record) {
	slices.SortFunc(list, func(a, b *Record) int { return cmp.Compare(a.Key, b.Key) })
}

// queue is records by when they are due, then by key.
type queue []*Record

func byDue(a, b *Record) int {
	return cmp.Or(cmp.Compare(a.Due, b.Due), cmp.Compare(a.Key, b.Key))
}

// due returns the first record if it is due, else nil.
func (q queue) due(now int64) *Record {
	if len(q) == 0 || q[0].Due > now {
		return nil
	}
	return q[0]
}

func (q *queue) add(r *Record) {
	i, _ := slices.BinarySearchFunc(*q, r, byDue)
	*q = slices.Insert(*q, i, r)
}

func (q *queue) remove(r *Record) {
	switch i, ok := slices.BinarySearchFunc(*q, r, byDue); {
	case ok && i == 0: // as most are: what is due first goes first
		(*q)[0] = nil
		*q = (*q)[1:]
	case ok:
		*q = slices.Delete(*q, i, i+1)
	}
}

// Shift adds so many ms to all times.
// It needs a table without prepared parts. The deadline of an attempt is from its coordinator's clock, so it changes only if that was
// ahead, too.
func (t *Table) Shift(by, fence int64) {
	latest := fence + op.MaxTxnSkew
	for _, r := range slices.Concat(t.open, t.parts, t.decisions) {
		if r.Part != nil {
			part := *r.Part
			part.Attempt.Deadline = min(part.Attempt.Deadline, latest)
			t.Put(NewPart(part))
			continue
		}
		decision := *r.Decision
		decision.Attempt.Deadline = min(decision.Attempt.Deadline, latest)
		decision.Ends = timeshift.Add(decision.Ends, by)
		t.Put(NewDecision(decision))
	}
	t.ended.queue = slices.Clone(t.ended.queue) // a snapshot may share it
	for i := range t.ended.queue {
		e := &t.ended.queue[i]
		t.sum -= e.term()
		e.at = timeshift.Add(e.at, by)
		t.sum += e.term()
	}
}

// Known returns the decision of a transaction, or only its outcome if it has ended.
func (t *Table) Known(id []byte) (op.Decision, bool) {
	if r := t.Decision(id); r != nil {
		return *r.Decision, true
	}
	outcome, ended := t.Outcome(id)
	return op.Decision{Outcome: outcome}, ended
}
