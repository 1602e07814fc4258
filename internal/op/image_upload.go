package op

import (
	"cmp"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// Upload stores a piece of the image for a [Replace] of Key, for ten minutes. An empty piece is removed. Pieces are named by the key, so a
// repeat overwrites those that an interrupted sender has left.
type Upload struct {
	Key    []byte
	Number uint64 // from 0
	Piece  []byte // up to 1 MiB
}

const (
	// maxUploads is how many pieces an image can have.
	maxUploads = 8 << 10
	// uploadTTL is how long a piece stays, in ms. Its sender may be far from the cluster.
	uploadTTL = 600_000
)

func (Upload) Code() Code               { return CodeUpload }
func (Upload) NumSlots() int            { return 1 }
func (o Upload) KeyAt(Hash, int) []byte { return o.Key }
func (o Upload) ValueBytes() int        { return len(o.Piece) }

func (o Upload) Check(l Limits) *Error {
	switch {
	case o.Number >= maxUploads:
		return Invalid("number", "is %d; the limit is %d", o.Number, maxUploads-1)
	case len(o.Piece) > PieceBytes:
		return Invalid("piece", "has %d bytes; the limit is %d", len(o.Piece), PieceBytes)
	}
	return cmp.Or(l.CheckKey(o.Key), CheckClientKey(o.Key))
}

func (o Upload) AppendTo(b []byte) []byte {
	return AppendBytes(AppendUint(AppendBytes(b, o.Key), o.Number), o.Piece)
}

func (r *Decoder) upload() Op {
	return Upload{Key: r.Bytes("key"), Number: r.Uint("number"), Piece: r.Bytes("piece")}
}

func (o Upload) Apply(s State) Result {
	if err := o.Check(Limits{}); err != nil {
		return Fail(err) // a log must not hold it
	}
	at := s.SlotHash().uploadKey(o.Key, o.Number)
	if len(o.Piece) == 0 {
		s.Remove(at)
		return Result{}
	}
	return StoreResult(s, at, Record{Value: o.Piece, Deadline: s.Now() + uploadTTL, Protected: true}, Result{})
}

// uploadKey is longer than the key of any piece of a txnop.Staged operation.
func (h Hash) uploadKey(key []byte, number uint64) []byte {
	name := binary.BigEndian.AppendUint64(nil, xxhash.Sum64(key))
	return AttachedKey(h.SlotOf(key), PieceKind, binary.BigEndian.AppendUint64(name, number))
}

func uploadedBytes(s State, key []byte, pieces uint64) (size int) {
	for number := range pieces {
		rec, _ := s.Peek(s.SlotHash().uploadKey(key, number))
		size += len(rec.Value)
	}
	return size
}

// takeUploads removes the pieces for a key, and joins them.
func takeUploads(s State, key []byte, pieces uint64) []byte {
	joined := make([]byte, 0, uploadedBytes(s, key, pieces))
	for number := range pieces {
		at := s.SlotHash().uploadKey(key, number)
		rec, _ := s.Peek(at)
		joined = append(joined, rec.Value...)
		s.Remove(at)
	}
	return joined
}
