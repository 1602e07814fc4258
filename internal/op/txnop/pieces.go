package txnop

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// locatedOp notes where its encoding lies in that of its transaction.
type locatedOp struct {
	op.Keyful
	start, end int
}

func (o *locatedOp) AppendTo(b []byte) []byte {
	var head [8]byte
	o.start = len(b) - len(op.AppendHead(head[:0], o.Code()))
	b = o.Keyful.AppendTo(b)
	o.end = len(b)
	return b
}

// encodeLocated is Append for an operation that txnOf knows, and that has been checked. It also returns where its operations are, in ascending order.
func encodeLocated(b []byte, o op.Write) (encoded []byte, located []locatedOp) {
	t, _ := txnOf(o)
	ops := slices.Concat(t.Then, t.Else)
	located = make([]locatedOp, len(ops))
	for i := range ops {
		located[i].Keyful = ops[i].(op.Keyful)
		ops[i] = &located[i]
	}
	switch wrapped := o.(type) {
	case Txn:
		wrapped.Then = ops[:len(t.Then)]
		wrapped.Else = ops[len(t.Then):]
		o = wrapped
	case Prepare:
		wrapped.Ops = ops
		o = wrapped
	case Decide:
		wrapped.Ops = ops
		o = wrapped
	}
	return op.Append(b, o), located
}

// cutPieces returns pieces without keys. The operations that are not located are cut anywhere.
func cutPieces(encoded []byte, located []locatedOp) (pieces []op.Attach) {
	cut := 0
	cutAnywhereUpTo := func(end int) {
		for value := range slices.Chunk(encoded[cut:end], op.PieceBytes) {
			pieces = append(pieces, op.Attach{Value: value})
		}
	}
	for len(located) > 0 {
		whole := leadingPiece(located)
		if whole > 0 {
			start := located[0].start
			cutAnywhereUpTo(start)
			cut = located[whole-1].end
			pieces = append(pieces, op.Attach{Value: encoded[start:cut:cut], WholeOps: true})
		}
		located = located[max(whole, 1):]
	}
	cutAnywhereUpTo(len(encoded))
	return pieces
}

// leadingPiece returns how many of the first operations form a piece.
func leadingPiece(located []locatedOp) int {
	start := located[0].start
	end := start
	for i, o := range located {
		if o.start != end || o.end-o.start > op.LongestInPiece || end-start >= op.PieceBytes {
			return i
		}
		end = o.end
	}
	return len(located)
}
