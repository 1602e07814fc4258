package raftfsm

import (
	"errors"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/raftfsm/internal/sessions"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// tally counts again, from blocks, what a state counts as it changes.
type tally struct {
	header        // how much there is; its other fields are 0
	sum    uint64 // the digest but for the group's term and rules
	rules  uint64 // see rulesTerm
	hash   op.Hash

	lastSlot    uint16
	lastSession uint64
	lastTxn     string // key
}

// block adds a block, and returns it, read to its end. It calls visit at each record, until that
// returns false. visit may be nil. Slots come in ascending order.
func (t *tally) block(encoded []byte, visit func(*block) (more bool)) (*block, error) {
	b, err := openBlock(encoded)
	switch {
	case err != nil:
		return nil, err
	case t.Slots > 0 && b.slot <= t.lastSlot:
		return nil, fmt.Errorf("slot %d follows slot %d", b.slot, t.lastSlot)
	case b.version == 0:
		return nil, errors.New("a slot that was never written has a block")
	}
	b.hash = t.hash
	t.Slots++
	t.lastSlot = b.slot
	t.sum += slotTerm(b.slot, b.version)
	return b, t.records(b, b.rest, visit)
}

// records adds more records of a block.
func (t *tally) records(b *block, encoded []byte, visit func(*block) (more bool)) error {
	for b.rest = encoded; b.next(); {
		t.Records++
		t.Bytes += lru.Cost(len(b.key), len(b.item.Value))
		t.sum += itemTerms(b.slot, xxhash.Sum64(b.key), xxhash.Sum64(b.item.Value), b.item)
		if visit != nil && !visit(b) {
			return errors.New("a record was refused")
		}
	}
	return b.err
}

// session adds a session block and returns what it holds.
func (t *tally) session(encoded []byte) (*sessions.Session, error) {
	x, err := sessions.Decode(encoded)
	if err != nil {
		return nil, err
	}
	if x.ID() <= t.lastSession {
		return nil, fmt.Errorf("session %d follows session %d", x.ID(), t.lastSession)
	}
	t.lastSession = x.ID()
	t.Sessions++
	t.SessionBytes += x.Bytes()
	t.sum += x.Digest()
	return x, nil
}

// txn adds the block of a transaction's record, whose memory the record takes over.
func (t *tally) txn(block []byte) (*txns.Record, error) {
	r, err := txns.Decode(block)
	if err != nil {
		return nil, err
	}
	if r.Key <= t.lastTxn {
		return nil, fmt.Errorf("transaction %x follows %x", r.Key, t.lastTxn)
	}
	t.lastTxn = r.Key
	t.Txns++
	t.TxnBytes += r.Bytes
	t.sum += r.Digest()
	return r, nil
}

// digest is that of the state with the header h and the blocks counted.
func (t *tally) digest(h header) uint64 {
	return t.sum + t.rules + groupTerm(h.settings(), h.Time, h.Stamp, h.Opened)
}

// verify compares a count of blocks with the header of the state they come from and
// that state's digest. With blocks just written, a difference means that memory was
// damaged or that the incremental digest is wrong.
func (h header) verify(count tally, digest uint64) error {
	if got, want := count.contents(), h.contents(); got != want {
		return fmt.Errorf("the blocks hold %s; the header says %s", got, want)
	}
	if sum := count.digest(h); sum != digest {
		return fmt.Errorf("the blocks have digest %016x, the state had %016x", sum, digest)
	}
	return nil
}
