package raftfsm

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

const (
	// txnCost is what a transaction's record costs in logical bytes beside its encoding,
	// lockCost what a lock does beside its key: about what they take in memory.
	txnCost  = 192
	lockCost = 64
)

// A record's kind is the first byte of its key and of its block in a snapshot.
const (
	partKind     = 'p'
	decisionKind = 'd'
	endedKind    = 'e'
)

// txnRecord is what a group keeps of a transaction over several groups: its part in an
// attempt, or its decision. It owns its memory and never changes: another one takes its
// place.
type txnRecord struct {
	key      string
	part     *op.Part     // or
	decision *op.Decision // or
	ended    []endedTxn   // of the three, one. Only snapshots have records of ended transactions
	attempt  op.Attempt
	locks    [][]byte // keys that it locks
	open     bool     // work is left to do: to finish the part, or the participants
	due      int64    // when its work is, or else when it may be forgotten
	block    []byte   // in a snapshot
	bytes    int64    // logical

	// Of a prepared part, for readers.
	quiet   bool // see op.Part.Quiet
	effects effectIndex
}

func partKey(a op.Attempt) string {
	return string(binary.BigEndian.AppendUint64(append([]byte{partKind}, a.ID...), a.Number))
}

func decisionKey(id []byte) string { return string(append([]byte{decisionKind}, id...)) }

func newTxnRecord(kind byte, what interface{ AppendTo(b []byte) []byte }) *txnRecord {
	r, err := decodeTxn(what.AppendTo([]byte{kind}))
	if err != nil {
		panic(fmt.Sprintf("what is kept of a transaction cannot be read back: %v", err)) // it was built from operations that were
	}
	return r
}

// decodeTxn returns the record of a block, whose memory it takes over. It refuses what no state
// machine of this format writes.
func decodeTxn(block []byte) (*txnRecord, error) {
	if len(block) == 0 {
		return nil, errors.New("an empty transaction")
	}
	r := &txnRecord{block: block, bytes: txnCost + int64(len(block))}
	var err error
	switch block[0] {
	case partKind:
		err = r.decodePart()
	case decisionKind:
		err = r.decodeDecision()
	case endedKind:
		return r, r.decodeEnded()
	default:
		err = fmt.Errorf("a transaction of kind %q", block[0])
	}
	if err == nil && len(r.attempt.ID) != op.TxnIDSize {
		err = fmt.Errorf("a transaction's id of %d bytes", len(r.attempt.ID))
	}
	return r, err
}

// decodePart: a part that has finished turns away until its deadline what was sent before.
func (r *txnRecord) decodePart() error {
	p, err := op.DecodePart(r.block[1:])
	if err != nil {
		return err
	}
	if p.Finished && len(p.Keys)+len(p.Effects) > 0 || !p.Finished && len(p.Keys) == 0 {
		return fmt.Errorf("a part with %d keys and %d effects, finished: %v", len(p.Keys), len(p.Effects), p.Finished)
	}
	r.part, r.attempt, r.key, r.locks = &p, p.Attempt, partKey(p.Attempt), p.Keys
	r.open, r.due = !p.Finished, p.Attempt.Deadline+1
	r.quiet = p.Quiet()
	for _, key := range p.Keys {
		r.bytes += lockCost + int64(len(key))
	}
	for _, e := range p.Effects {
		r.bytes += lru.Cost(len(e.Key), len(e.Record.Value))
	}
	return nil
}

func (r *txnRecord) decodeDecision() error {
	d, err := op.DecodeDecision(r.block[1:])
	if err != nil {
		return err
	}
	if d.Outcome != op.Committed && d.Outcome != op.Aborted || (d.Ends == 0) != (len(d.Participants) > 0) {
		return fmt.Errorf("the outcome %d with %d participants, until %d", d.Outcome, len(d.Participants), d.Ends)
	}
	r.decision, r.attempt, r.key = &d, d.Attempt, decisionKey(d.Attempt.ID)
	r.open, r.due = len(d.Participants) > 0, d.Ends
	if r.open {
		r.due = d.Attempt.Deadline + 1
	}
	return nil
}

// encoded returns the block of the record in a snapshot.
func (r *txnRecord) encoded() []byte {
	if r.ended != nil {
		return appendEnded(nil, r)
	}
	return r.block
}

func (r *txnRecord) term() (sum uint64) {
	if r.ended != nil {
		for _, e := range r.ended {
			sum += e.term()
		}
		return sum
	}
	return term(termTxn, xxhash.Sum64String(r.key), xxhash.Sum64(r.block[1:]), 0, 0, 0)
}
