package txns

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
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

// Record is what a group keeps of a transaction over several groups: its part in an
// attempt, or its decision. It owns its memory and never changes: another one takes its
// place.
type Record struct {
	Key string // unique in a table. Snapshots are sorted by it

	// Exactly one of these three is set.
	Part     *op.Part
	Decision *op.Decision
	ended    []endedTxn // only in snapshots

	Attempt op.Attempt
	Locks   [][]byte // keys that it locks
	open    bool     // work is left to do: to finish the part, or the participants
	Due     int64    // when others take over the open work, or else when the record may be forgotten
	block   []byte   // in a snapshot
	Bytes   int64    // logical

	// Of a prepared part, for readers.
	Quiet   bool // see op.Part.Quiet
	amends  bool // some effect does
	effects effectIndex
}

func partKey(a op.Attempt) string {
	return string(binary.BigEndian.AppendUint64(append([]byte{partKind}, a.ID...), a.Number))
}

func decisionKey(id []byte) string { return string(append([]byte{decisionKind}, id...)) }

// NewPart returns a record with a copy of p.
func NewPart(p op.Part) *Record { return newRecord(partKind, p) }

// NewDecision returns a record with a copy of d.
func NewDecision(d op.Decision) *Record { return newRecord(decisionKind, d) }

func newRecord(kind byte, what interface{ AppendTo(b []byte) []byte }) *Record {
	r, err := Decode(what.AppendTo([]byte{kind}))
	if err != nil {
		panic(fmt.Sprintf("what is kept of a transaction cannot be read back: %v", err)) // it was built from operations that were
	}
	return r
}

// Decode returns the record of a block, whose memory it takes over. It refuses what no state
// machine of this format writes.
func Decode(block []byte) (*Record, error) {
	if len(block) == 0 {
		return nil, errors.New("an empty transaction")
	}
	r := &Record{block: block, Bytes: txnCost + int64(len(block))}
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
	if err == nil && len(r.Attempt.ID) != op.TxnIDSize {
		err = fmt.Errorf("a transaction's id of %d bytes", len(r.Attempt.ID))
	}
	return r, err
}

// decodePart lets a finished part stay until its deadline, so that a late Prepare is refused.
func (r *Record) decodePart() error {
	p, err := op.DecodePart(r.block[1:])
	if err != nil {
		return err
	}
	if p.Finished && len(p.Keys)+len(p.Effects) > 0 || !p.Finished && len(p.Keys) == 0 {
		return fmt.Errorf("a part with %d keys and %d effects, finished: %v", len(p.Keys), len(p.Effects), p.Finished)
	}
	r.Part, r.Attempt, r.Key, r.Locks = &p, p.Attempt, partKey(p.Attempt), p.Keys
	r.open, r.Due = !p.Finished, p.Attempt.Deadline+1
	r.Quiet = p.Quiet()
	for _, key := range p.Keys {
		r.Bytes += lockCost + int64(len(key))
	}
	for _, e := range p.Effects {
		r.Bytes += lru.Cost(len(e.Key), 0)
		if !p.Lean { // otherwise the value takes the place of the block at Finish
			r.Bytes += int64(len(e.Record.Value))
		}
		r.amends = r.amends || e.Amends
	}
	return nil
}

func (r *Record) decodeDecision() error {
	d, err := op.DecodeDecision(r.block[1:])
	if err != nil {
		return err
	}
	if d.Outcome != op.Committed && d.Outcome != op.Aborted || (d.Ends == 0) != (len(d.Participants) > 0) {
		return fmt.Errorf("the outcome %d with %d participants, until %d", d.Outcome, len(d.Participants), d.Ends)
	}
	r.Decision, r.Attempt, r.Key = &d, d.Attempt, decisionKey(d.Attempt.ID)
	r.open, r.Due = len(d.Participants) > 0, d.Ends
	if r.open {
		r.Due = d.Attempt.Deadline + 1
	}
	return nil
}

// Encoded returns the block of the record in a snapshot.
func (r *Record) Encoded() []byte {
	if r.ended != nil {
		return appendEnded(nil, r)
	}
	return r.block
}

// Digest returns the sum of the record's terms.
func (r *Record) Digest() (sum uint64) {
	if r.ended != nil {
		for _, e := range r.ended {
			sum += e.term()
		}
		return sum
	}
	return digest.Term(digest.Txn, xxhash.Sum64String(r.Key), xxhash.Sum64(r.block[1:]), 0, 0, 0)
}

// effectIndex finds the effects of a part by key. The first reader builds it.
type effectIndex struct {
	once  sync.Once
	byKey map[string]EffectPlace
}

// EffectPlace is an effect, and its position among those of its slot.
type EffectPlace struct {
	Effect    *op.Effect
	Stores    uint64 // records that the part stores in the slot, up to this one
	Uncertain bool   // this effect or an earlier one takes a version only if its record is still there
}

// EffectOn returns what a prepared part does to a key. Readers may call it concurrently.
func (r *Record) EffectOn(hash op.Hash, key []byte) (EffectPlace, bool) {
	x := &r.effects
	x.once.Do(func() { x.byKey = placeEffects(hash, r.Part.Effects) })
	place, found := x.byKey[string(key)]
	return place, found
}

func placeEffects(hash op.Hash, effects []op.Effect) map[string]EffectPlace {
	byKey := make(map[string]EffectPlace, len(effects))
	lastOfSlot := map[uint16]EffectPlace{}
	for i := range effects {
		e := &effects[i]
		slot := hash.SlotOf(e.Key)
		place := lastOfSlot[slot]
		place.Effect = e
		switch {
		case e.Removes, e.Amends:
			place.Uncertain = true
		case op.KindOf(e.Key) != op.NamesKind: // names go only to the feed
			place.Stores++
		}
		lastOfSlot[slot] = place
		byKey[string(e.Key)] = place
	}
	return byKey
}
