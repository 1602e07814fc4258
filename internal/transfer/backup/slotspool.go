package backup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/ringraft/ringraft/op"
)

// chunkBytes is how much of a slot is buffered. All slots together take about 32 MiB.
const chunkBytes = 8 << 10

// Scratch is an empty temporary file.
type Scratch interface {
	io.ReaderAt
	io.WriterAt
}

// slotSpool collects records by slot in a file. Each is stored as a length of four bytes and an op.Adopt.
type slotSpool struct {
	file     Scratch
	size     int64
	chunks   [op.Slots][]extent
	buffered [op.Slots][]byte
	err      error // of the first write that failed
}

type extent struct{ offset, size int64 }

var errScratchChanged = errors.New("the temporary file has changed")

func (s *slotSpool) add(slot uint16, rec op.Adopted) {
	if s.err != nil {
		return
	}
	start := len(s.buffered[slot])
	b := op.Append(append(s.buffered[slot], 0, 0, 0, 0), op.Adopt{Records: []op.Adopted{rec}})
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-4))
	s.buffered[slot] = b
	if len(b) < chunkBytes {
		return
	}
	if _, err := s.file.WriteAt(b, s.size); err != nil {
		s.err = fmt.Errorf("%w; set TMPDIR to a directory with room for the records", err)
	}
	s.chunks[slot] = append(s.chunks[slot], extent{s.size, int64(len(b))})
	s.size += int64(len(b))
	s.buffered[slot] = nil
}

func (s *slotSpool) read(slot uint16) (records []op.Adopted, err error) {
	for _, at := range s.chunks[slot] {
		chunk := make([]byte, at.size)
		if _, err := s.file.ReadAt(chunk, at.offset); err != nil {
			return nil, fmt.Errorf("reading the converted records: %w", err)
		}
		records, err = appendDecoded(records, chunk)
		if err != nil {
			return nil, err
		}
	}
	return appendDecoded(records, s.buffered[slot])
}

func appendDecoded(records []op.Adopted, chunk []byte) ([]op.Adopted, error) {
	for len(chunk) >= 4 {
		end := min(4+int64(binary.BigEndian.Uint32(chunk)), int64(len(chunk)))
		decoded, err := op.Decode(chunk[4:end])
		adopt, ok := decoded.(op.Adopt)
		if err != nil || !ok {
			return nil, errors.Join(errScratchChanged, err)
		}
		records = append(records, adopt.Records...)
		chunk = chunk[end:]
	}
	return records, nil
}
