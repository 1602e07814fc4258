package snapfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm/internal/frame"
)

// Reader reads frames, and knows what the preamble has said.
type Reader struct {
	*frame.Reader
	Format uint32
	Hash   op.Hash
}

// NewReader reads nothing yet.
func NewReader(r io.Reader) *Reader {
	return &Reader{Reader: frame.NewReader(r)}
}

// Preamble reads the first bytes, and sets Format and Hash.
func (r *Reader) Preamble() error {
	b, err := r.Raw(uint64(preambleSize))
	switch {
	case err != nil:
		return err
	case string(b[:len(magic)]) != magic:
		return fmt.Errorf("it starts with %q where a snapshot has %q", b[:len(magic)], magic)
	}
	r.Format = binary.BigEndian.Uint32(b[len(magic):])
	if r.Format>>hashShift == uint32(op.RedisHash) {
		r.Hash = op.RedisHash
		r.Format &= 1<<hashShift - 1
	}
	if r.Format < FormatOldest || r.Format > FormatRules {
		return fmt.Errorf("it has format %d; this program reads formats %d to %d", r.Format, FormatOldest, FormatRules)
	}
	return nil
}

// PartBytes is the length from which a block has several parts. A part ends with a record.
const PartBytes = 256 << 10

// ReadBlock reads the next block, which has at most limit bytes. See [Tally.AddBlock] for visit. The records of a long block are visited before
// its checksum is known.
func (r *Reader) ReadBlock(limit uint64, count *Tally, visit func(*Block) bool) (*Block, error) {
	if size, ok := r.PeekSize(limit); ok && size > PartBytes {
		b, err := r.readLongBlock(size, count, visit)
		return b, r.InBlock(err)
	}
	encoded, err := r.Frame(limit)
	if err != nil {
		return nil, err
	}
	b, err := count.AddBlock(encoded, visit)
	return b, r.InBlock(err)
}

// InBlock adds the position to an error in a block. It returns nil for nil.
func (r *Reader) InBlock(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("block before byte %d: %w", r.Offset(), err)
}

func (r *Reader) readLongBlock(size uint64, count *Tally, visit func(*Block) bool) (*Block, error) {
	part, err := r.FirstPart(BlockHead)
	if err != nil {
		return nil, err
	}
	b, err := count.AddBlock(part, nil)
	for left := size - BlockHead; left > 0 && err == nil; left -= uint64(len(part)) {
		if part, err = r.takeRecords(left); err == nil {
			err = count.AddRecords(b, part, visit)
		}
	}
	if err != nil {
		return nil, err
	}
	return b, r.CheckParts()
}

// takeRecords takes the records whose heads are in the buffer, at least one, but no more than most bytes.
func (r *Reader) takeRecords(most uint64) ([]byte, error) {
	ahead, err := r.Peek(RecordHead)
	if errors.Is(err, io.EOF) {
		return r.Part(most) // says where it is cut off
	} else if err != nil {
		return nil, err
	}
	var n uint64
	for n < most && n+RecordHead <= uint64(len(ahead)) {
		n += RecordHead + uint64(binary.BigEndian.Uint32(ahead[n:])) + uint64(binary.BigEndian.Uint32(ahead[n+4:]))
	}
	return r.Part(min(n, most))
}
