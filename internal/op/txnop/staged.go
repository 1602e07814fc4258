package txnop

import (
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/longcopy"
)

// Staged applies a [Txn], [Prepare] or [Decide] that is too large for one entry. The sender has stored its encoding before, in pieces. So
// no entry keeps Raft from its heartbeats, and the operation still takes effect at one instant. The pieces are removed in any case.
//
// Result: Value is the encoded result of the operation. That is final even if it is a refusal, since the pieces are gone.
type Staged struct {
	OnSlot uint16 // one of the operation's
	ID     uint64 // random
	Pieces uint64
	Due    int64 // of the operation, see [DueOf]
}

// NeedsStaging reports whether an operation on one group is better sent in pieces. A slow one is sent again, and then only its
// last, short entry is repeated.
func NeedsStaging(o op.Op) bool {
	t, ok := txnOf(o)
	return ok && (t.NumSlots() > 4*op.MaxTxnCommands || t.Size() > op.MaxPayload/2)
}

// txnOf returns the compares and operations of a transaction in one group, or of a group's part in one.
func txnOf(o op.Op) (t Txn, ok bool) {
	switch o := o.(type) {
	case Txn:
		return o, !o.Spans()
	case Prepare:
		return o.part(), true
	case Decide:
		return o.part(), true
	}
	return t, false
}

// Stage returns the pieces of an operation that [NeedsStaging], and the operation that applies them. The leader does not check what the
// pieces hold. So Stage checks the limits.
func Stage(o op.Write, id uint64, l op.Limits) (pieces []op.Attach, last Staged, err *op.Error) {
	t, _ := txnOf(o)
	if err := t.check(l, op.MaxStagedBytes); err != nil {
		return nil, last, err
	}
	encoded, located := encodeLocated(make([]byte, 0, t.Size()+op.PieceBytes), o)
	pieces = cutPieces(encoded, located)
	if len(pieces) > op.MaxPieces {
		pieces = cutPieces(encoded, nil)
	}
	last = Staged{OnSlot: l.Hash.SlotAt(o, 0), ID: id, Pieces: uint64(len(pieces)), Due: DueOf(o)}
	for i := range pieces {
		pieces[i].Key = last.pieceKey(uint64(i))
	}
	return pieces, last, nil
}

func (o Staged) pieceKey(i uint64) []byte {
	return op.AttachedKey(o.OnSlot, op.PieceKind, binary.AppendUvarint(binary.BigEndian.AppendUint64(nil, o.ID), i))
}

func (Staged) Code() op.Code     { return op.CodeStaged }
func (Staged) NumSlots() int     { return 1 }
func (o Staged) Slot(int) uint16 { return o.OnSlot }

func (o Staged) Check(l op.Limits) *op.Error {
	if o.Pieces > op.MaxPieces {
		return op.Invalid("pieces", "are %d; the limit is %d", o.Pieces, op.MaxPieces)
	}
	return nil
}

func (o Staged) AppendTo(b []byte) []byte {
	b = op.AppendUint(op.AppendUint(b, uint64(o.OnSlot)), o.ID)
	if o.Due == 0 {
		return op.AppendUint(b, o.Pieces)
	}
	return op.AppendInt(op.AppendUint(op.AppendArray(b, 2), o.Pieces), o.Due)
}

func decodeStaged(r *op.Decoder) op.Op {
	o := Staged{OnSlot: r.Slot("slot"), ID: r.Uint("id")}
	if !r.Wrapped() {
		o.Pieces = r.Uint("pieces")
		return o
	}
	r.Tuple("pieces", 2)
	o.Pieces = r.Uint("pieces")
	o.Due = r.Int("due")
	if o.Due == 0 { // it would pass Check, and older nodes cannot read it
		r.Fail("due: is 0")
	}
	return o
}

func (o Staged) Apply(s op.State) op.Result {
	if err := o.Check(op.Limits{}); err != nil {
		return op.Fail(err) // a log must not hold it
	}
	res := op.Fail(errPiecesMissing())
	if inner, ok := o.assemble(s); ok {
		res = s.(op.Group).ApplyStaged(inner)
	}
	return op.Result{Value: res.AppendTo(nil)}
}

func errPiecesMissing() *op.Error { return op.Unavailable("pieces of the transaction are missing") }

// assemble removes the pieces, and decodes them.
func (o Staged) assemble(s op.State) (inner op.Write, ok bool) {
	size, whole := 0, true
	for i := range o.Pieces {
		rec, found := s.Peek(o.pieceKey(i))
		size, whole = size+len(rec.Value), whole && found
	}
	encoded := make([]byte, 0, size)
	for i := range o.Pieces {
		rec, _ := s.Peek(o.pieceKey(i))
		encoded = longcopy.Append(encoded, rec.Value)
		s.Remove(o.pieceKey(i))
	}
	if !whole {
		return nil, false
	}
	decoded, err := s.(op.Group).Decode(encoded)
	if _, ok = txnOf(decoded); err != nil || !ok {
		return nil, false
	}
	return decoded.(op.Write), true
}
