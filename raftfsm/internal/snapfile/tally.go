package snapfile

import (
	"errors"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/gather"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
	"github.com/ringraft/ringraft/raftfsm/internal/sessions"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// Tally counts again, from blocks, what a state counts as it changes.
type Tally struct {
	Header        // how much there is; its other fields are 0
	Sum    uint64 // the digest but for the group's term and rules
	Rules  uint64 // see digest.RulesTerm
	Hash   op.Hash

	lastSlot    uint16
	lastSession uint64
	lastTxn     string // key
}

// AddBlock adds a block, and returns it, read to its end. It calls visit at each record, until that
// returns false. visit may be nil. Slots come in ascending order.
func (t *Tally) AddBlock(encoded []byte, visit func(*Block) (more bool)) (*Block, error) {
	b, err := openBlock(encoded)
	switch {
	case err != nil:
		return nil, err
	case t.Slots > 0 && b.Slot <= t.lastSlot:
		return nil, fmt.Errorf("slot %d follows slot %d", b.Slot, t.lastSlot)
	case b.Version == 0:
		return nil, errors.New("a slot that was never written has a block")
	}
	b.hash = t.Hash
	t.Slots++
	t.lastSlot = b.Slot
	t.Sum += digest.SlotTerm(b.Slot, b.Version)
	return b, t.AddRecords(b, b.rest, visit)
}

// AddRecords adds more records of a block.
func (t *Tally) AddRecords(b *Block, encoded []byte, visit func(*Block) (more bool)) error {
	for b.rest = encoded; b.next(); {
		t.Records++
		t.Bytes += lru.Cost(len(b.Key), len(b.Item.Value))
		t.Sum += digest.ItemTerms(b.Slot, xxhash.Sum64(b.Key), xxhash.Sum64(b.Item.Value), b.Item)
		if visit != nil && !visit(b) {
			return errors.New("a record was refused")
		}
	}
	return b.err
}

// AddGathered is AddRecords for those that AppendRecord has put into a buffer, from a position on.
func (t *Tally) AddGathered(b *Block, records *gather.Buffer, from int) error {
	for from < records.Len() {
		short := records.From(from)
		b.lastValue = records.From(from + len(short))
		if err := t.AddRecords(b, short, nil); err != nil {
			return err
		}
		from += len(short) + len(b.lastValue)
	}
	return nil
}

// AddSession adds a session block and returns what it holds.
func (t *Tally) AddSession(encoded []byte) (*sessions.Session, error) {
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
	t.Sum += x.Digest()
	return x, nil
}

// AddTxn adds the block of a transaction's record, whose memory the record takes over.
func (t *Tally) AddTxn(encoded []byte) (*txns.Record, error) {
	r, err := txns.Decode(encoded)
	if err != nil {
		return nil, err
	}
	if r.Key <= t.lastTxn {
		return nil, fmt.Errorf("transaction %x follows %x", r.Key, t.lastTxn)
	}
	t.lastTxn = r.Key
	t.Txns++
	t.TxnBytes += r.Bytes
	t.Sum += r.Digest()
	return r, nil
}

// Digest is that of the state with the header h and the blocks counted.
func (t *Tally) Digest(h Header) uint64 {
	return t.Sum + t.Rules + digest.GroupTerm(h.Settings(), h.Time, h.Stamp, h.Opened)
}

// Verify compares a count of blocks with the header of the state they come from and
// that state's digest. With blocks just written, a difference means that memory was
// damaged or that the incremental digest is wrong.
func (h Header) Verify(count Tally, want uint64) error {
	if got, want := count.contents(), h.contents(); got != want {
		return fmt.Errorf("the blocks hold %s; the header says %s", got, want)
	}
	if sum := count.Digest(h); sum != want {
		return fmt.Errorf("the blocks have digest %016x, the state had %016x", sum, want)
	}
	return nil
}
