package peercall

import (
	"encoding/binary"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/fields"
)

// MaxAnswerBytes limits the results in one answer. One result always fits.
const MaxAnswerBytes = 1 << 20

// AppendResult appends a result as a part. It makes no other copy of a long one.
func AppendResult(b []byte, res op.Result) []byte {
	start := len(b)
	b = res.AppendTo(slices.Grow(b, res.Payload()+resultHeadBytes))
	var length [binary.MaxVarintLen64]byte
	n := binary.PutUvarint(length[:], uint64(len(b)-start))
	return slices.Insert(b, start, length[:n]...)
}

// resultHeadBytes is room for the length of a part, and for the fields of a usual result beside its payload.
const resultHeadBytes = 64

// SplitParts returns the parts that fields.AppendBytes has written. They share the memory of b.
func SplitParts(b []byte) (parts [][]byte, err error) {
	for r := (fields.Reader{B: b}); len(r.B) > 0; {
		parts = append(parts, r.Bytes())
		if r.Err() != nil {
			return nil, ErrShort
		}
	}
	return parts, nil
}

// DecodeAnswer returns the result that node has sent. If that is malformed, the error has the kind lost.
func DecodeAnswer(lost op.Kind, node string, b []byte) op.Result {
	res, err := op.DecodeResult(b)
	if err != nil {
		return op.Fail(NoAnswerError(lost, node, err))
	}
	return res
}
