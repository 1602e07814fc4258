package peercall

import (
	"encoding/binary"

	"github.com/ringraft/ringraft/op"
)

// MaxAnswerBytes limits the results in one answer. One result always fits.
const MaxAnswerBytes = 1 << 20

// AppendPart appends a part after its length.
func AppendPart(b, part []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(part))), part...)
}

// SplitParts returns the parts that AppendPart has written. They share the memory of b.
func SplitParts(b []byte) (parts [][]byte, err error) {
	for len(b) > 0 {
		size, n := binary.Uvarint(b)
		if n <= 0 || size > uint64(len(b)-n) {
			return nil, ErrShort
		}
		end := n + int(size)
		parts = append(parts, b[n:end:end])
		b = b[end:]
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
