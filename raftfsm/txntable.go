package raftfsm

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/op"
)

// txnTable holds a group's records of transactions.
type txnTable struct {
	byKey map[string]*txnRecord
	locks map[string]*txnRecord // the keys that are locked, with their part if it writes them, and otherwise nil

	// Each record is in one of these.
	open      txnQueue
	parts     txnQueue // finished
	decisions txnQueue // carried out

	ended endedTxns // no longer among the records

	numParts, numDecisions int

	bytes         int64  // logical, of all records
	preparedBytes int64  // the part of bytes for parts that are not finished
	sum           uint64 // of all their terms
}

// newTxnTable returns an empty table.
func newTxnTable() txnTable {
	return txnTable{byKey: map[string]*txnRecord{}, locks: map[string]*txnRecord{}, ended: endedTxns{outcomes: map[txnID]op.Outcome{}}}
}

// Bytes returns the logical bytes of all records and ended transactions.
func (t *txnTable) Bytes() int64 { return t.bytes }

// PreparedBytes returns the part of Bytes that unfinished parts have.
func (t *txnTable) PreparedBytes() int64 { return t.preparedBytes }

// Digest returns the sum of the terms of all records and ended transactions.
func (t *txnTable) Digest() uint64 { return t.sum }

// NumParts counts the prepared and the finished parts.
func (t *txnTable) NumParts() int { return t.numParts }

// NumDecisions counts the decisions, without the ended transactions.
func (t *txnTable) NumDecisions() int { return t.numDecisions }

// Part returns the record of the group's part in an attempt, or nil.
func (t *txnTable) Part(a op.Attempt) *txnRecord { return t.byKey[partKey(a)] }

// Decision returns the record of a transaction's decision, or nil.
func (t *txnTable) Decision(id []byte) *txnRecord { return t.byKey[decisionKey(id)] }

// Unfinished returns the records that have work left, ordered by Due. The slice is valid until the next change.
func (t *txnTable) Unfinished() []*txnRecord { return t.open }

func (t *txnTable) queue(r *txnRecord) *txnQueue {
	switch {
	case r.open:
		return &t.open
	case r.Part != nil:
		return &t.parts
	}
	return &t.decisions
}

// Put keeps r in the place of a record with its key, if there is one.
func (t *txnTable) Put(r *txnRecord) {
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
func (t *txnTable) NumLocked() int { return len(t.locks) }

// LockedKeys returns the locked keys in ascending order.
func (t *txnTable) LockedKeys() []string { return slices.Sorted(maps.Keys(t.locks)) }

// AnyLock reports whether some locked key matches. The writer is nil if the key's part only reads it.
func (t *txnTable) AnyLock(matches func(key string, writer *txnRecord) bool) bool {
	for key, writer := range t.locks { // any order: one that is found is enough
		if matches(key, writer) {
			return true
		}
	}
	return false
}

// Locked reports whether a prepared part has locked key.
func (t *txnTable) Locked(key []byte) bool {
	_, locked := t.locks[string(key)]
	return locked
}

// WriterOf returns the prepared part that writes a key, or nil. A part that creates the key and deletes it again has no effect on the key
// itself, only an op.Transient.
func (t *txnTable) WriterOf(hash op.Hash, key []byte) *txnRecord {
	writer, locked := t.locks[string(key)]
	if locked && writer == nil {
		return t.locks[string(hash.WatchKey(key))]
	}
	return writer
}

// WithEffectOn is WriterOf without the parts that leave only an op.Transient.
func (t *txnTable) WithEffectOn(key []byte) *txnRecord { return t.locks[string(key)] }

// Remove takes a record out of the table, and unlocks its keys.
func (t *txnTable) Remove(r *txnRecord) {
	delete(t.byKey, r.Key)
	for _, key := range r.Locks {
		delete(t.locks, string(key))
	}
	t.queue(r).remove(r)
	t.count(r, -1)
}

// HasDue reports whether ForgetDue would forget something.
func (t *txnTable) HasDue(now int64) bool {
	ended := t.ended.queue
	return t.due(now) != nil || len(ended) > 0 && ended[0].at+op.DecisionTTL <= now
}

// ForgetDue forgets the record that ends first, if its end has come.
func (t *txnTable) ForgetDue(now int64) bool {
	return t.forget(t.due(now)) || t.forgetEnded(now-op.DecisionTTL+1)
}

// ForgetDecision forgets the decision that ends first, if its attempt is too late for
// its coordinator or caller to be still waiting for it.
func (t *txnTable) ForgetDecision(now int64) bool {
	if len(t.decisions) == 0 || t.decisions[0].Attempt.Deadline+op.TxnLateness >= now {
		return false
	}
	return t.forget(t.decisions[0])
}

// ForgetPart forgets the finished part that ends first, if its end has come.
func (t *txnTable) ForgetPart(now int64) bool { return t.forget(t.parts.due(now)) }

// forget removes r, and reports whether it is a record. r may be nil.
func (t *txnTable) forget(r *txnRecord) bool {
	if r != nil {
		t.Remove(r)
	}
	return r != nil
}

// count adds or, with a sign of -1, takes off what r counts.
func (t *txnTable) count(r *txnRecord, sign int) {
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
func (t *txnTable) due(now int64) *txnRecord {
	part, decision := t.parts.due(now), t.decisions.due(now)
	if part == nil || decision != nil && byDue(decision, part) < 0 {
		return decision
	}
	return part
}

// Records returns the records, which never change, in any order.
func (t *txnTable) Records() []*txnRecord {
	return slices.Concat(t.ended.blocks(), t.open, t.parts, t.decisions)
}

// sortTxns gives records the order of a snapshot.
func sortTxns(list []*txnRecord) {
	slices.SortFunc(list, func(a, b *txnRecord) int { return cmp.Compare(a.Key, b.Key) })
}

// txnQueue is records by when they are due, then by key.
type txnQueue []*txnRecord

func byDue(a, b *txnRecord) int {
	return cmp.Or(cmp.Compare(a.Due, b.Due), cmp.Compare(a.Key, b.Key))
}

// due returns the first record if it is due, else nil.
func (q txnQueue) due(now int64) *txnRecord {
	if len(q) == 0 || q[0].Due > now {
		return nil
	}
	return q[0]
}

func (q *txnQueue) add(r *txnRecord) {
	i, _ := slices.BinarySearchFunc(*q, r, byDue)
	*q = slices.Insert(*q, i, r)
}

func (q *txnQueue) remove(r *txnRecord) {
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
func (t *txnTable) Shift(by, fence int64) {
	latest := fence + op.MaxTxnSkew
	for _, r := range slices.Concat(t.open, t.parts, t.decisions) {
		if r.Part != nil {
			part := *r.Part
			part.Attempt.Deadline = min(part.Attempt.Deadline, latest)
			t.Put(newPart(part))
			continue
		}
		decision := *r.Decision
		decision.Attempt.Deadline = min(decision.Attempt.Deadline, latest)
		decision.Ends = timeshift.Add(decision.Ends, by)
		t.Put(newDecision(decision))
	}
	t.ended.queue = slices.Clone(t.ended.queue) // a snapshot may share it
	for i := range t.ended.queue {
		e := &t.ended.queue[i]
		t.sum -= e.term()
		e.at = timeshift.Add(e.at, by)
		t.sum += e.term()
	}
}
