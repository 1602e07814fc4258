package frame

import (
	"bufio"
	"encoding/binary"
	"hash/crc32"
	"io"

	"github.com/cespare/xxhash/v2"
)

// Writer writes a snapshot's frames and keeps the checksum of all it wrote.
type Writer struct {
	out   *bufio.Writer
	whole *xxhash.Digest // of all bytes so far
	crc   uint32         // of the parts since Begin
}

// NewWriter returns a buffered writer.
func NewWriter(w io.Writer) *Writer {
	return &Writer{out: bufio.NewWriterSize(w, 64<<10), whole: xxhash.New()}
}

// Fields writes a frame of v, a struct of integers.
func (w *Writer) Fields(v any) error {
	payload, err := binary.Append(nil, binary.BigEndian, v)
	if err != nil {
		return err
	}
	return w.Frame(payload)
}

// Frame writes a whole frame.
func (w *Writer) Frame(payload []byte) error {
	w.Begin(uint64(len(payload)))
	_ = w.Part(payload) // End has the same error
	return w.End()
}

// Begin begins a frame whose parts have size bytes together.
func (w *Writer) Begin(size uint64) {
	w.crc = 0
	_ = w.Raw(binary.BigEndian.AppendUint64(nil, size)) // the next write has the same error
}

// Part writes the next part of the payload.
func (w *Writer) Part(b []byte) error {
	w.crc = extendCRC(w.crc, b)
	return w.Raw(b)
}

// End follows the last part.
func (w *Writer) End() error { return w.Raw(binary.BigEndian.AppendUint32(nil, w.crc)) }

// Checksum returns the xxhash64 of all bytes written.
func (w *Writer) Checksum() uint64 { return w.whole.Sum64() }

// Flush empties the buffer.
func (w *Writer) Flush() error { return w.out.Flush() }

// Raw writes bytes without a frame. It returns the first error of this write and all before it.
func (w *Writer) Raw(b []byte) error {
	w.whole.Write(b) // never fails
	_, err := w.out.Write(b)
	return err
}

func extendCRC(sum uint32, b []byte) uint32 {
	return crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), b)
}
