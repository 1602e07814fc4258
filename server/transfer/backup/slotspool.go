package backup

import (
	"encoding/binary"
	"errors"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/sys/tempfile"
)

// chunkBytes is how much of a slot is buffered. All slots together take about 32 MiB.
const chunkBytes = 8 << 10

// The head of a record has its length, and one more than the number of its dictionary or 0. Each has four bytes.
const headBytes = 8

// slotSpool collects records by slot in a file. Each is stored as a head and a groupop.Adopt.
type slotSpool struct {
	file         *tempfile.Spool
	chunks       [op.Slots][]tempfile.Extent
	buffered     [op.Slots][]byte
	dictionaries Dictionaries
}

var errScratchChanged = errors.New("the temporary file has changed")

func (s *slotSpool) add(slot uint16, rec op.Adopted) {
	start := len(s.buffered[slot])
	b := append(s.buffered[slot], make([]byte, headBytes)...)
	b = op.Append(b, groupop.Adopt{Records: []op.Adopted{rec}})
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-headBytes))
	if rec.Dictionary != nil {
		binary.BigEndian.PutUint32(b[start+4:], uint32(s.dictionaries.Number(rec.Dictionary)+1))
	}
	s.buffered[slot] = b
	if len(b) < chunkBytes {
		return
	}
	s.chunks[slot] = append(s.chunks[slot], s.file.Append(b))
	s.buffered[slot] = nil
}

func (s *slotSpool) read(slot uint16) (records []op.Adopted, err error) {
	for _, at := range s.chunks[slot] {
		chunk, err := s.file.Read(at)
		if err != nil {
			return nil, err
		}
		records, err = s.appendDecoded(records, chunk)
		if err != nil {
			return nil, err
		}
	}
	return s.appendDecoded(records, s.buffered[slot])
}

func (s *slotSpool) appendDecoded(records []op.Adopted, chunk []byte) ([]op.Adopted, error) {
	for len(chunk) >= headBytes {
		end := min(headBytes+int64(binary.BigEndian.Uint32(chunk)), int64(len(chunk)))
		dictionary := int64(binary.BigEndian.Uint32(chunk[4:]))
		decoded, err := opcodec.Decode(chunk[headBytes:end])
		adopt, ok := decoded.(groupop.Adopt)
		if err != nil || !ok || len(adopt.Records) != 1 || dictionary > int64(len(s.dictionaries.all)) {
			return nil, errors.Join(errScratchChanged, err)
		}
		if dictionary > 0 {
			adopt.Records[0].Dictionary = s.dictionaries.all[dictionary-1]
		}
		records = append(records, adopt.Records...)
		chunk = chunk[end:]
	}
	return records, nil
}
