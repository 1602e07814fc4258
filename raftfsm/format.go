package raftfsm

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// A snapshot is the magic, the op.Hash (2 bytes), the format (2) and frames: the header, one block per
// slot that was ever written, by ascending slot, one per session, by ascending id, one
// per transaction's record, by ascending key, and the trailer. If the group was ever
// divided, its ownership follows the header. A frame is
//
//	payload length (8)  payload  CRC-32C of the payload (4)
//
// with all integers big-endian.

const (
	magic  = "RRSN"
	format = 5
	// formatOwned has an ownership.
	formatOwned = 6
	// formatComing has an ownership. Behind the trailer come the records that a restore is bringing: a comingHead, and a whole
	// snapshot.
	formatComing = 7
	// formatRules has an ownership, then a rulesHead, and a frame with the op.GroupRules.
	formatRules = 8
	// formatBefore has neither sticky records nor owners of sessions. It is read, too.
	formatBefore = 4

	// hashShift puts the hash above the format. Programs that know only op.XXHash take any other for a format that they refuse.
	hashShift = 16

	preambleSize = len(magic) + 4
	maxFrame     = 1 << 40 // bytes; far over what a slot can hold in memory
)

// header is what a state has beside its slots and sessions, and what to expect of these.
type header struct {
	MaxBytes     int64  // and other settings, see [op.GroupSettings.Packed]
	Epoch        uint64 // of the settings
	Time         int64
	Applied      uint64
	Stamp        uint64
	Opened       uint64 // sessions so far
	Slots        uint64 // blocks that follow
	Records      uint64
	Bytes        int64  // logical, of all records
	Sessions     uint64 // session blocks that follow the slots'
	SessionBytes int64  // logical, of all sessions
	Txns         uint64 // transactions' blocks that follow the sessions'
	TxnBytes     int64  // logical, of all these
}

// check refuses what no state machine of this format writes.
func (h header) check() error {
	if _, err := op.UnpackSettings(h.MaxBytes, h.Epoch); err != nil {
		return err
	}
	switch {
	case h.Time < 0 || h.Time > maxTime:
		return fmt.Errorf("a time of %d", h.Time)
	case h.Bytes < 0 || h.SessionBytes < 0 || h.TxnBytes < 0:
		return fmt.Errorf("%d bytes of records, %d of sessions, %d of transactions", h.Bytes, h.SessionBytes, h.TxnBytes)
	case h.Txns > maxTxnBlocks:
		return fmt.Errorf("%d blocks of transactions are over the limit, %d", h.Txns, maxTxnBlocks)
	case h.Sessions > op.MaxSessions:
		return fmt.Errorf("%d sessions are over the limit, %d", h.Sessions, op.MaxSessions)
	}
	return nil
}

func (h header) contents() string {
	return fmt.Sprintf("%d slots, %d records of %d bytes, %d sessions of %d, %d transactions of %d",
		h.Slots, h.Records, h.Bytes, h.Sessions, h.SessionBytes, h.Txns, h.TxnBytes)
}

// settings returns those of a header that check has passed.
func (h header) settings() op.GroupSettings {
	s, _ := op.UnpackSettings(h.MaxBytes, h.Epoch)
	return s
}

// rulesHead is in front of the rules.
type rulesHead struct {
	Unclassified lru.Stamps
	Coming       bool // records of a restore follow, as in formatComing
}

// maxRules is more than the bytes of all encoded rules.
const maxRules = 1 << 20

// trailer is what a reader compares with its own count.
type trailer struct {
	Records  uint64
	Digest   uint64 // of the state
	Checksum uint64 // xxhash64 of all bytes before the trailer's frame
}

// frameWriter writes a snapshot's frames and keeps the checksum of all it wrote.
type frameWriter struct {
	out   *bufio.Writer
	whole *xxhash.Digest // of all bytes so far
	crc   uint32         // of the parts since Begin
}

// newFrameWriter returns a buffered writer.
func newFrameWriter(w io.Writer) *frameWriter {
	return &frameWriter{out: bufio.NewWriterSize(w, 64<<10), whole: xxhash.New()}
}

func writePreamble(w *frameWriter, format uint32) error {
	return w.Raw(binary.BigEndian.AppendUint32([]byte(magic), format))
}

// Fields writes a frame of v, a struct of integers.
func (w *frameWriter) Fields(v any) error {
	payload, err := binary.Append(nil, binary.BigEndian, v)
	if err != nil {
		return err
	}
	return w.Frame(payload)
}

// Frame writes a whole frame.
func (w *frameWriter) Frame(payload []byte) error {
	w.Begin(uint64(len(payload)))
	_ = w.Part(payload) // End has the same error
	return w.End()
}

// Begin begins a frame whose parts have size bytes together.
func (w *frameWriter) Begin(size uint64) {
	w.crc = 0
	_ = w.Raw(binary.BigEndian.AppendUint64(nil, size)) // the next write has the same error
}

// Part writes the next part of the payload.
func (w *frameWriter) Part(b []byte) error {
	w.crc = extendCRC(w.crc, b)
	return w.Raw(b)
}

// End follows the last part.
func (w *frameWriter) End() error { return w.Raw(binary.BigEndian.AppendUint32(nil, w.crc)) }

// Checksum returns the xxhash64 of all bytes written.
func (w *frameWriter) Checksum() uint64 { return w.whole.Sum64() }

// Flush empties the buffer.
func (w *frameWriter) Flush() error { return w.out.Flush() }

func extendCRC(sum uint32, b []byte) uint32 {
	return crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), b)
}

// Raw writes bytes without a frame. It returns the first error of this write and all before it.
func (w *frameWriter) Raw(b []byte) error {
	w.whole.Write(b) // never fails
	_, err := w.out.Write(b)
	return err
}

// frameReader reads a snapshot's frames and keeps the checksum of all it read. Its
// errors say at which byte of the snapshot they are.
type frameReader struct {
	in      *bufio.Reader
	whole   *xxhash.Digest // of all bytes before offset
	crc     uint32         // of the parts since FirstPart
	offset  int64          // of the next byte
	payload bytes.Buffer   // holds the last result
}

// newFrameReader returns a reader that reads ahead in r.
func newFrameReader(r io.Reader) *frameReader {
	return &frameReader{in: bufio.NewReaderSize(r, 64<<10), whole: xxhash.New()}
}

// snapshotReader reads frames, and knows what the preamble has said.
type snapshotReader struct {
	*frameReader
	format uint32
	hash   op.Hash
}

func newSnapshotReader(r io.Reader) *snapshotReader {
	return &snapshotReader{frameReader: newFrameReader(r)}
}

func (r *snapshotReader) preamble() error {
	b, err := r.Raw(uint64(preambleSize))
	switch {
	case err != nil:
		return err
	case string(b[:len(magic)]) != magic:
		return fmt.Errorf("it starts with %q where a snapshot has %q", b[:len(magic)], magic)
	}
	r.format = binary.BigEndian.Uint32(b[len(magic):])
	if r.format>>hashShift == uint32(op.RedisHash) {
		r.hash = op.RedisHash
		r.format &= 1<<hashShift - 1
	}
	if r.format < formatBefore || r.format > formatRules {
		return fmt.Errorf("it has format %d; this program reads formats %d to %d", r.format, formatBefore, formatRules)
	}
	return nil
}

// Fields fills v, a pointer to a struct of integers, from the next frame.
func (r *frameReader) Fields(v any) error {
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
func (r *frameReader) Frame(limit uint64) ([]byte, error) {
	start := r.offset
	b, err := r.Raw(8)
	if err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint64(b)
	if limit = min(limit, maxFrame); size > limit {
		return nil, fmt.Errorf("the frame at byte %d announces %d bytes; it can have %d at most", start, size, limit)
	}
	if b, err = r.Raw(size + 4); err != nil {
		return nil, err
	}
	payload := b[:size]
	if want := binary.BigEndian.Uint32(b[size:]); extendCRC(0, payload) != want {
		return nil, fmt.Errorf("the frame at byte %d is damaged: its CRC-32C is %08x, want %08x", start, extendCRC(0, payload), want)
	}
	return payload, nil
}

// PeekSize returns the length of the next payload. If ok is false, Frame tells what is wrong.
func (r *frameReader) PeekSize(limit uint64) (size uint64, ok bool) {
	head, _ := r.in.Peek(8)
	if len(head) < 8 {
		return 0, false
	}
	size = binary.BigEndian.Uint64(head)
	return size, size <= min(limit, maxFrame)
}

// FirstPart begins the next frame, and returns the first n bytes of its payload.
func (r *frameReader) FirstPart(n uint64) ([]byte, error) {
	b, err := r.Raw(8 + n)
	if err != nil {
		return nil, err
	}
	r.crc = extendCRC(0, b[8:])
	return b[8:], nil
}

// Part returns the next n bytes of that payload.
func (r *frameReader) Part(n uint64) ([]byte, error) {
	b, err := r.Raw(n)
	r.crc = extendCRC(r.crc, b)
	return b, err
}

// CheckParts follows the last part. It returns an error if any part was damaged.
func (r *frameReader) CheckParts() error {
	want, err := r.Raw(4)
	if err == nil && binary.BigEndian.Uint32(want) != r.crc {
		return fmt.Errorf("it is damaged: its CRC-32C is %08x, want %08x", r.crc, want)
	}
	return err
}

// Peek returns all buffered bytes, at least n, and does not consume them.
func (r *frameReader) Peek(n int) ([]byte, error) {
	if _, err := r.in.Peek(n); err != nil {
		return nil, err
	}
	return r.in.Peek(r.in.Buffered())
}

// Offset returns how many bytes are consumed.
func (r *frameReader) Offset() int64 { return r.offset }

// Checksum returns the xxhash64 of those bytes.
func (r *frameReader) Checksum() uint64 { return r.whole.Sum64() }

// Rest returns the bytes that are not consumed, for a snapshot that follows this one.
func (r *frameReader) Rest() io.Reader { return r.in }

// Raw returns the next n bytes. Memory is taken as they arrive, not as announced.
func (r *frameReader) Raw(n uint64) ([]byte, error) {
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
func (r *frameReader) End() error {
	switch _, err := r.in.ReadByte(); {
	case err == nil:
		return fmt.Errorf("bytes follow its end at byte %d", r.offset)
	case !errors.Is(err, io.EOF):
		return fmt.Errorf("read at byte %d: %w", r.offset, err)
	}
	return nil
}
