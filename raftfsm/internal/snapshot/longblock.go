package snapshot

import (
	"errors"
	"fmt"

	"github.com/ringraft/ringraft/internal/sys/gather"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/frame"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/snapfile"
)

// One slot can hold most of a group: a large collection, or the keys of one hash tag. Its block is then written and read in parts, so that it
// is not in memory twice. The format is the same.

// writeBlock writes the block of a slot. It returns b, whose memory it uses. Persist calls it, once per slot and in their order.
func (s *Snapshot) writeBlock(w *frame.Writer, count *snapfile.Tally, b []byte, slot uint16) ([]byte, error) {
	part := gather.Buffer{B: snapfile.AppendBlockHead(b, slot, s.versions[slot])}
	changed, done := s.part(&part, slot)
	left := int64(part.Len()) + changed.length()
	if !done {
		left += s.measure(slot)
	}
	block, err := count.AddBlock(part.B[:snapfile.BlockHead], nil)
	if err != nil {
		return part.B, err
	}
	w.Begin(uint64(left))
	write := func(records *gather.Buffer, head int) error {
		left -= int64(records.Len())
		return errors.Join(count.AddGathered(block, records, head), records.Each(0, w.Part))
	}
	for err = write(&part, snapfile.BlockHead); err == nil && !done; err = write(&part, 0) {
		part = gather.Buffer{B: reuse.Empty(part.B)}
		changed, done = s.part(&part, slot)
	}
	if changed != nil {
		defer s.preserved.Add(-changed.memory)
		for i := 0; i < len(changed.records) && err == nil; i++ {
			err = write(&changed.records[i], 0)
		}
	}
	if err == nil && left != 0 {
		err = fmt.Errorf("slot %d: its block is %d bytes shorter than announced", slot, left)
	}
	return part.B, errors.Join(err, w.End())
}

// part appends pieces until b has snapfile.PartBytes. Its results are those of the last piece.
func (s *Snapshot) part(b *gather.Buffer, slot uint16) (changed *changes, done bool) {
	for !done && b.Len() < snapfile.PartBytes {
		changed, done = s.piece(b, slot)
	}
	return changed, done
}

// measure returns the encoded length of a slot's records that are not written yet. Like Persist, it lets Apply in between pieces.
func (s *Snapshot) measure(slot uint16) int64 {
	for {
		if length, done := s.measurePiece(slot); done {
			return length
		}
	}
}

func (s *Snapshot) measurePiece(slot uint16) (length int64, done bool) {
	s.all.mu.RLock()
	defer s.all.mu.RUnlock()
	changed, m := s.saved[slot], &s.measured
	m.rank = s.records.Cache().Walk(slot, max(m.rank, s.rank), records.WalkBytes, func(r lru.Ref) {
		if !changed.has(r.Key) {
			m.length += int64(snapfile.RecordHead + len(r.Key) + len(r.Value))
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
