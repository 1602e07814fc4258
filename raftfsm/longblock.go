package raftfsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/frame"
)

// One slot can hold most of a group: a large collection, or the keys of one hash tag. Its block is then written and read in parts, so that it
// is not in memory twice. The format is the same.

// partBytes is the length from which a block has several parts. A part ends with a record.
const partBytes = 256 << 10

// writeBlock writes the block of a slot. It returns b, whose memory it uses. Persist calls it, once per slot and in their order.
func (s *snapshot) writeBlock(w *frame.Writer, count *tally, b []byte, slot uint16) ([]byte, error) {
	b, changed, done := s.part(appendBlockHead(b, slot, s.versions[slot]), slot)
	left := int64(len(b)) + changed.length()
	if !done {
		left += s.measure(slot)
	}
	block, err := count.block(b[:blockHead], nil)
	if err != nil {
		return b, err
	}
	w.Begin(uint64(left))
	write := func(part []byte, head int) error {
		left -= int64(len(part))
		return errors.Join(count.records(block, part[head:], nil), w.Part(part))
	}
	for err = write(b, blockHead); err == nil && !done; err = write(b, 0) {
		b, changed, done = s.part(reuse.Empty(b), slot)
	}
	if changed != nil {
		defer s.preserved.Add(-changed.memory)
		for i := 0; i < len(changed.records) && err == nil; i++ {
			err = write(changed.records[i], 0)
		}
	}
	if err == nil && left != 0 {
		err = fmt.Errorf("slot %d: its block is %d bytes shorter than announced", slot, left)
	}
	return b, errors.Join(err, w.End())
}

// part appends pieces until b has partBytes. Its results are those of the last piece.
func (s *snapshot) part(b []byte, slot uint16) (_ []byte, changed *changes, done bool) {
	for !done && len(b) < partBytes {
		b, changed, done = s.piece(b, slot)
	}
	return b, changed, done
}

// measure returns the encoded length of a slot's records that are not written yet. Like Persist, it lets Apply in between pieces.
func (s *snapshot) measure(slot uint16) int64 {
	for {
		if length, done := s.measurePiece(slot); done {
			return length
		}
	}
}

func (s *snapshot) measurePiece(slot uint16) (length int64, done bool) {
	s.fsm.mu.RLock()
	defer s.fsm.mu.RUnlock()
	changed, m := s.saved[slot], &s.measured
	m.rank = s.state.records.cache.Walk(slot, max(m.rank, s.rank), pieceBytes, func(r lru.Ref) {
		if !changed.has(r.Key) {
			m.length += int64(recordHead + len(r.Key) + len(r.Value))
		}
	})
	if m.rank > 0 {
		return 0, false
	}
	length, m.length = m.length+changed.length(), 0
	return length, true
}

// measurement is how far measure is in the slot that Persist takes.
type measurement struct {
	rank   uint64 // records before it are counted
	length int64  // of those among them that have not changed
}

// readBlock reads the next block, which has at most limit bytes. See tally.block for visit. The records of a long block are visited before
// its checksum is known.
func (r *snapshotReader) readBlock(limit uint64, count *tally, visit func(*block) bool) (*block, error) {
	if size, ok := r.PeekSize(limit); ok && size > partBytes {
		b, err := r.readLongBlock(size, count, visit)
		return b, r.inBlock(err)
	}
	encoded, err := r.Frame(limit)
	if err != nil {
		return nil, err
	}
	b, err := count.block(encoded, visit)
	return b, r.inBlock(err)
}

func (r *snapshotReader) inBlock(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("block before byte %d: %w", r.Offset(), err)
}

func (r *snapshotReader) readLongBlock(size uint64, count *tally, visit func(*block) bool) (*block, error) {
	part, err := r.FirstPart(blockHead)
	if err != nil {
		return nil, err
	}
	b, err := count.block(part, nil)
	for left := size - blockHead; left > 0 && err == nil; left -= uint64(len(part)) {
		if part, err = r.takeRecords(left); err == nil {
			err = count.records(b, part, visit)
		}
	}
	if err != nil {
		return nil, err
	}
	return b, r.CheckParts()
}

// takeRecords takes the records whose heads are in the buffer, at least one, but no more than most bytes.
func (r *snapshotReader) takeRecords(most uint64) ([]byte, error) {
	ahead, err := r.Peek(recordHead)
	if errors.Is(err, io.EOF) {
		return r.Part(most) // says where it is cut off
	} else if err != nil {
		return nil, err
	}
	var n uint64
	for n < most && n+recordHead <= uint64(len(ahead)) {
		n += recordHead + uint64(binary.BigEndian.Uint32(ahead[n:])) + uint64(binary.BigEndian.Uint32(ahead[n+4:]))
	}
	return r.Part(min(n, most))
}
