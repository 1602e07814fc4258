package frame

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// maxFrame is far more bytes than a slot can hold in memory.
const maxFrame = 1 << 40

// Reader reads a snapshot's frames and keeps the checksum of all it read. Its
// errors say at which byte of the snapshot they are.
type Reader struct {
	in      *bufio.Reader
	whole   *xxhash.Digest // of all bytes before offset
	crc     uint32         // of the parts since FirstPart
	offset  int64          // of the next byte
	payload bytes.Buffer   // holds the last result
}

// NewReader returns a reader that reads ahead in r.
func NewReader(r io.Reader) *Reader {
	return &Reader{in: bufio.NewReaderSize(r, 64<<10), whole: xxhash.New()}
}

// Fields fills v, a pointer to a struct of integers, from the next frame.
func (r *Reader) Fields(v any) error {
	size := binary.Size(v)
	b, err := r.Frame(uint64(size))
	if err != nil {
		return err
	}
	if len(b) != size {
		return fmt.Errorf("the frame before byte %d has %d bytes, want %d", r.offset, len(b), size)
	}
	_, err = binary.Decode(b, binary.BigEndian, v)
	return err
}

// Frame returns the payload of the next frame, which has at most limit bytes. It is
// valid until the next call.
func (r *Reader) Frame(limit uint64) ([]byte, error) {
	start := r.offset
	b, err := r.Raw(8)
	if err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint64(b)
	limit = min(limit, maxFrame)
	if size > limit {
		return nil, fmt.Errorf("the frame at byte %d announces %d bytes; it can have %d at most", start, size, limit)
	}
	b, err = r.Raw(size + 4)
	if err != nil {
		return nil, err
	}
	payload := b[:size]
	if want := binary.BigEndian.Uint32(b[size:]); extendCRC(0, payload) != want {
		return nil, fmt.Errorf("the frame at byte %d is damaged: its CRC-32C is %08x, want %08x", start, extendCRC(0, payload), want)
	}
	return payload, nil
}

// PeekSize returns the length of the next payload. If ok is false, Frame tells what is wrong.
func (r *Reader) PeekSize(limit uint64) (size uint64, ok bool) {
	head, _ := r.in.Peek(8)
	if len(head) < 8 {
		return 0, false
	}
	size = binary.BigEndian.Uint64(head)
	return size, size <= min(limit, maxFrame)
}

// FirstPart begins the next frame, and returns the first n bytes of its payload.
func (r *Reader) FirstPart(n uint64) ([]byte, error) {
	b, err := r.Raw(8 + n)
	if err != nil {
		return nil, err
	}
	r.crc = extendCRC(0, b[8:])
	return b[8:], nil
}

// Part returns the next n bytes of that payload.
func (r *Reader) Part(n uint64) ([]byte, error) {
	b, err := r.Raw(n)
	r.crc = extendCRC(r.crc, b)
	return b, err
}

// CheckParts follows the last part. It returns an error if any part was damaged.
func (r *Reader) CheckParts() error {
	want, err := r.Raw(4)
	if err == nil && binary.BigEndian.Uint32(want) != r.crc {
		return fmt.Errorf("it is damaged: its CRC-32C is %08x, want %08x", r.crc, want)
	}
	return err
}

// Peek returns all buffered bytes, at least n, and does not consume them.
func (r *Reader) Peek(n int) ([]byte, error) {
	if _, err := r.in.Peek(n); err != nil {
		return nil, err
	}
	return r.in.Peek(r.in.Buffered())
}

// Offset returns how many bytes are consumed.
func (r *Reader) Offset() int64 { return r.offset }

// Checksum returns the xxhash64 of those bytes.
func (r *Reader) Checksum() uint64 { return r.whole.Sum64() }

// Rest returns the bytes that are not consumed, for a snapshot that follows this one.
func (r *Reader) Rest() io.Reader { return r.in }

// Raw returns the next n bytes. Memory is taken as they arrive, not as announced.
func (r *Reader) Raw(n uint64) ([]byte, error) {
	reuse.Poison(r.payload.Bytes())
	r.payload.Reset()
	got, err := io.CopyN(&r.payload, r.in, int64(n))
	r.offset += got
	if errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("it is cut off at byte %d: %w", r.offset, io.ErrUnexpectedEOF)
	}
	if err != nil {
		return nil, fmt.Errorf("read at byte %d: %w", r.offset, err)
	}
	r.whole.Write(r.payload.Bytes()) // never fails
	return r.payload.Bytes(), nil
}

// End refuses bytes behind the last frame.
func (r *Reader) End() error {
	switch _, err := r.in.ReadByte(); {
	case err == nil:
		return fmt.Errorf("bytes follow its end at byte %d", r.offset)
	case !errors.Is(err, io.EOF):
		return fmt.Errorf("read at byte %d: %w", r.offset, err)
	}
	return nil
}
