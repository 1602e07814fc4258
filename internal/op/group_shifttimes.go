package op

import (
	"bytes"
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/sys/timeshift"
)

// ShiftTimes returns the changes that add so many ms to all times of a record, or nil if it has none. The last change is that of the
// record itself, and the others are of its pages, which lookup finds. Values that stay the same are not copied.
// See docs/decisions/0108-cluster-time.md.
func (h Hash) ShiftTimes(key []byte, rec Record, by int64, lookup func(key []byte) (Record, bool)) []Effect {
	shift := shifterOf(KindOf(key))
	s := recordShift{key: key, Record: rec, by: by, slot: h.SlotOf(key), lookup: lookup}
	s.Deadline = timeshift.Add(rec.Deadline, by)
	shift(&s, rec)
	if s.Deadline == rec.Deadline && len(s.pages) == 0 && bytes.Equal(s.Value, rec.Value) {
		return nil
	}
	return append(s.pages, Effect{Key: key, Record: s.Record})
}

// recordShift is a record whose deadline is shifted already.
type recordShift struct {
	Record
	key    []byte
	by     int64
	slot   uint16
	lookup func(key []byte) (Record, bool)
	pages  []Effect // that have changed
}

// shifterOf returns the function that completes a shift. Each kind must have one.
func shifterOf(kind RecordKind) func(s *recordShift, old Record) {
	switch kind {
	case ValueKind, TreeKind, QueueKind:
		return func(s *recordShift, old Record) { s.pages = shiftCollection(&s.Record, old, s.slot, s.by, s.lookup) }
	case LockKind:
		return func(s *recordShift, old Record) { s.Value = shiftLock(old, s.by) }
	case DeliveryKind:
		return func(s *recordShift, old Record) { s.Value = shiftDelivery(old.Value, s.by) }
	case TermKind:
		return (*recordShift).term
	case LimitKind:
		return func(s *recordShift, _ Record) { s.word(0, 1000*s.by) } // when it is full, in µs
	case EventKind:
		return func(s *recordShift, _ Record) { s.word(0, s.by) } // when it was emitted
	case OutboxKind, ReaderKind:
		return func(s *recordShift, _ Record) { s.word(2, s.by) } // when the last event ends, or the lease
	case GhostKind:
		return (*recordShift).ghost
	case ReceiptKind: // the deadline is from the sender's clock
		return func(s *recordShift, old Record) { s.Deadline = old.Deadline }
	case ClientLockKind, MediaKind, ClaimKind, AnswerKind, WatchKind, TicketKind, GuardKind, PageKind, InviteKind, FunctionKind,
		EvictedKind, PieceKind, NamesKind, LeaseKind, otherKind:
		return func(*recordShift, Record) {}
	}
	return nil
}

// word shifts the time in the i-th word of the value.
func (s *recordShift) word(i int, by int64) {
	if len(s.Value) < 8*(i+1) {
		return
	}
	s.Value = bytes.Clone(s.Value)
	binary.BigEndian.PutUint64(s.Value[8*i:], uint64(timeshift.Add(int64(wordAt(s.Value, i)), by)))
}

// ghost keeps the deadline, which is a constant unless the ghost is a draft.
func (s *recordShift) ghost(old Record) {
	if _, isDraft := DraftBytes(old); !isDraft {
		s.Deadline = old.Deadline
	}
}

func (s *recordShift) term(Record) {
	if bytes.Equal(s.key, termKey) {
		s.word(0, s.by)
		s.word(1, s.by)
	}
}
