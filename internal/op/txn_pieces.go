package op

import "slices"

// This file cuts the encoding of a [Staged] operation into pieces. A group only joins them again, so any cut is right. Where it can, a piece
// has whole operations and says so. The leader can then compress their strings, see [Compressor].

const (
	// pieceBytes is the usual size of a piece.
	pieceBytes = 1 << 20
	// longestInPiece is the size of the longest operation that is not cut. That suffices for any string that can be compressed.
	longestInPiece = 2 * pieceBytes
	// maxPieces is how many pieces an operation can have.
	maxPieces = 2 * MaxStagedBytes / pieceBytes
)

// locatedOp notes where its encoding lies in that of its transaction.
type locatedOp struct {
	Keyful
	start, end int
}

func (o *locatedOp) AppendTo(b []byte) []byte {
	var head [8]byte
	o.start = len(b) - len(appendHead(head[:0], o.Code()))
	b = o.Keyful.AppendTo(b)
	o.end = len(b)
	return b
}

// encodeLocated is Append for an operation that txnOf knows, and that has been checked. It also returns where its operations are, in ascending order.
func encodeLocated(b []byte, o Write) (encoded []byte, located []locatedOp) {
	t, _ := txnOf(o)
	ops := slices.Concat(t.Then, t.Else)
	located = make([]locatedOp, len(ops))
	for i := range ops {
		located[i].Keyful = ops[i].(Keyful)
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
	return Append(b, o), located
}

// cutPieces returns pieces without keys. The operations that are not located are cut anywhere.
func cutPieces(encoded []byte, located []locatedOp) (pieces []Attach) {
	cut := 0
	cutAnywhereUpTo := func(end int) {
		for value := range slices.Chunk(encoded[cut:end], pieceBytes) {
			pieces = append(pieces, Attach{Value: value})
		}
	}
	for len(located) > 0 {
		whole := leadingPiece(located)
		if whole > 0 {
			start := located[0].start
			cutAnywhereUpTo(start)
			cut = located[whole-1].end
			pieces = append(pieces, Attach{Value: encoded[start:cut:cut], WholeOps: true})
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
		if o.start != end || o.end-o.start > longestInPiece || end-start >= pieceBytes {
			return i
		}
		end = o.end
	}
	return len(located)
}

// piece compresses the strings of a piece with whole operations.
func (c Compressor) piece(o Attach) (Op, bool) {
	if !o.WholeOps {
		return nil, false
	}
	ops, err := allDecoders.List(o.Value)
	if err != nil { // the group will refuse the transaction
		return nil, false
	}
	ops, changed := c.all(ops)
	if !changed {
		return nil, false
	}
	shrunk := Attach{Key: o.Key}
	for _, inner := range ops {
		shrunk.Value = Append(shrunk.Value, inner)
	}
	return shrunk, true
}
