package op

import (
	"fmt"
	"slices"
)

// Compare is a condition of a transaction on one key.
type Compare struct {
	Key  []byte
	Cond Cond
}

const (
	// MaxTxnKeys is the maximum length of each list in a transaction. What nodes add for themselves does not count.
	MaxTxnKeys = 200_000
	// MaxTxnBytes is how many bytes a Redis command, transaction or script may change. 64 MiB of values fit, with their keys and pages.
	MaxTxnBytes = 96 << 20
	// MaxTxnList bounds each list, with what nodes add.
	MaxTxnList = 4 * MaxTxnKeys
	// PartCost is more than the encoding adds to a compare, an operation or its result, in bytes.
	PartCost = 40

	// MaxTxnOps is how many operations make a transaction of a convenient size. Those who can choose send no more at once.
	MaxTxnOps = 256
	// MaxTxnCommands is how many operations of a list count for no bytes of their own.
	MaxTxnCommands = 4096
)

func inTxn(s *Spec) bool { return s.Traits&InTxn != 0 }

func (c Compare) Check(l Limits) *Error {
	if err := l.CheckKey(c.Key); err != nil {
		return err
	}
	if c.Cond.Kind == CondNone {
		return Invalid("cond", "compares key %q with nothing", c.Key)
	}
	return c.Cond.check(l)
}

// In returns the error of the i-th part of a list.
func (e *Error) In(list string, i int) *Error {
	e.Field = fmt.Sprintf("%s[%d].%s", list, i, e.Field)
	return e
}

func (r *Decoder) Compares() (compares []Compare) {
	const least = 7 // bytes of a compare
	n := r.pairs("compares", MaxTxnList)
	for compares = slices.Grow(compares, min(n, len(r.b)/least)); n > 0 && r.err == nil; n-- {
		compares = append(compares, Compare{Key: r.Bytes("key"), Cond: r.cond()})
	}
	return compares
}

func (r *Decoder) OpsUpTo(field string, most int) (ops []Op) {
	n := r.List(field, most)
	for ops = slices.Grow(ops, n); n > 0 && r.err == nil; n-- {
		r.opsLeft = n
		ops = append(ops, r.Op(inTxn))
	}
	return ops
}

// This file cuts the encoding of a txnop.Staged operation into pieces. A group only joins them again, so any cut is right. Where it can, a piece
// has whole operations and says so. The leader can then compress their strings, see [Compressor].

const (
	// PieceBytes is the usual size of a piece.
	PieceBytes = 1 << 20
	// LongestInPiece is the size of the longest operation that is not cut. That suffices for any string that can be compressed.
	LongestInPiece = 2 * PieceBytes
	// MaxPieces is how many pieces an operation can have.
	MaxPieces = 2 * MaxStagedBytes / PieceBytes
)

const (
	// pieceTTL is how long the pieces of a sender that has died stay, in ms.
	pieceTTL = 60_000
	// MaxStagedBytes bounds a transaction that is staged, by txnop.Txn.Size. Copies of collections can exceed MaxTxnBytes.
	MaxStagedBytes = 1 << 30
)
