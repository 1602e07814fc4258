package txns

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
)

// A group keeps the outcomes of transactions that have ended in all their groups, for clients that have lost the answer. There can be
// hundreds of thousands of them. So they take little memory, and have no pointers. See docs/decisions/0011-cross-group-transactions.md.

const (
	// EndedCost is what an ended transaction costs in logical bytes: about what it takes in memory.
	EndedCost = 96
	// keptEnded is how many of them stay for op.DecisionTTL. If there are more, the oldest are forgotten as soon as nobody can ask for them.
	keptEnded = 1 << 15
	// MaxEnded is how many of them a table holds at most.
	MaxEnded = 1 << 19
	// askedFor is how long after its end a client can ask for a transaction, in ms of the group's time.
	askedFor = op.TxnPatience + op.TxnLateness
	// endedBlock is how many of them a block of a snapshot has.
	endedBlock = 4096
	// MaxBlocks is how many blocks of transactions a snapshot can have.
	MaxBlocks = op.MaxParts + op.MaxDecisions + MaxEnded/endedBlock
	// endedBytes is the length of one of them in a block: its id, time and outcome.
	endedBytes = op.TxnIDSize + 8 + 1
)

type txnID [op.TxnIDSize]byte

type endedTxn struct {
	id      txnID
	at      int64 // group time
	outcome op.Outcome
}

// endedTxns is a queue: what has ended first is forgotten first.
type endedTxns struct {
	queue    []endedTxn // by time. What is in it never changes, so a snapshot can share it
	outcomes map[txnID]op.Outcome
}

// Outcome returns how a transaction has ended, if the table still knows it.
func (t *Table) Outcome(id []byte) (op.Outcome, bool) {
	if len(id) != op.TxnIDSize {
		return op.Undecided, false
	}
	outcome, ok := t.ended.outcomes[txnID(id)]
	return outcome, ok
}

// End keeps the outcome of a transaction, whose decision is not in the table.
func (t *Table) End(e op.EndedTxn, now int64) {
	t.end(endedTxn{txnID(e.ID), now, e.Outcome})
	for len(t.ended.queue) > keptEnded {
		if !t.ForgetOutcome(now) {
			return
		}
	}
}

// MakeRoomForOutcome forgets one if the table has MaxEnded. It reports whether one more fits.
func (t *Table) MakeRoomForOutcome(now int64) bool {
	return len(t.ended.queue) < MaxEnded || t.ForgetOutcome(now)
}

// ForgetOutcome forgets the transaction that has ended first, if no client can ask for it any more.
func (t *Table) ForgetOutcome(now int64) bool { return t.forgetEnded(now - askedFor) }

// end keeps an ended transaction.
func (t *Table) end(e endedTxn) {
	t.ended.queue = append(t.ended.queue, e)
	t.ended.outcomes[e.id] = e.outcome
	t.bytes += EndedCost
	t.sum += e.term()
}

// forgetEnded forgets the transaction that has ended first, if that was before a time.
func (t *Table) forgetEnded(before int64) bool {
	if len(t.ended.queue) == 0 || t.ended.queue[0].at >= before {
		return false
	}
	first := t.ended.queue[0]
	t.ended.queue = t.ended.queue[1:]
	delete(t.ended.outcomes, first.id)
	t.bytes -= EndedCost
	t.sum -= first.term()
	return true
}

func (e endedTxn) term() uint64 {
	return digest.Term(digest.Ended|uint64(e.outcome)<<8, binary.BigEndian.Uint64(e.id[:]), binary.BigEndian.Uint64(e.id[8:]), uint64(e.at), 0, 0)
}

// blocks returns records for a snapshot, which have all ended transactions.
func (e *endedTxns) blocks() (list []*Record) {
	for part := range slices.Chunk(e.queue, endedBlock) {
		key := binary.BigEndian.AppendUint32([]byte{endedKind}, uint32(len(list)))
		list = append(list, &Record{Key: string(key), ended: part, Bytes: EndedCost * int64(len(part))})
	}
	return list
}

func appendEnded(b []byte, r *Record) []byte {
	b = append(b, r.Key...)
	for _, e := range r.ended {
		b = append(binary.BigEndian.AppendUint64(append(b, e.id[:]...), uint64(e.at)), byte(e.outcome))
	}
	return b
}

var errEnded = errors.New("malformed list of ended transactions")

func (r *Record) decodeEnded() error {
	const head = 5
	if len(r.block) <= head || (len(r.block)-head)%endedBytes != 0 || len(r.block) > head+endedBlock*endedBytes {
		return errEnded
	}
	r.Key = string(r.block[:head])
	for b := range slices.Chunk(r.block[head:], endedBytes) {
		e := endedTxn{txnID(b), int64(binary.BigEndian.Uint64(b[op.TxnIDSize:])), op.Outcome(b[endedBytes-1])}
		if e.at < 0 || e.at > math.MaxInt64-op.MaxTTL || e.outcome != op.Committed && e.outcome != op.Aborted {
			return errEnded
		}
		r.ended = append(r.ended, e)
	}
	r.block, r.Bytes = nil, EndedCost*int64(len(r.ended))
	return nil
}
