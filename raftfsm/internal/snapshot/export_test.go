package snapshot

import "github.com/ringraft/ringraft/internal/sys/gather"

// SavedKeys counts the changed keys of a slot that the snapshot has in memory.
func SavedKeys(s *Snapshot, slot uint16) int {
	if s.saved[slot] == nil {
		return 0
	}
	return len(s.saved[slot].keys)
}

// SkipTo treats all earlier slots as written.
func SkipTo(s *Snapshot, slot uint16) { s.slot = int(slot) }

var MeasurePiece = (*Snapshot).measurePiece

// AppendPiece appends the next records of a slot, and behind the last ones those that have changed.
func AppendPiece(s *Snapshot, b *gather.Buffer, slot uint16) (done bool) {
	changed, done := s.piece(b, slot)
	if changed != nil {
		for _, records := range changed.records {
			b.Append(records.Bytes())
		}
	}
	return done
}
