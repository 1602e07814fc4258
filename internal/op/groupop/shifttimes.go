package groupop

import (
	"bytes"
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
)

// ShiftTimes returns the changes that add so many ms to all times of a record, or nil if it has none. The last change is that of the
// record itself, and the others are of its pages, which lookup finds. Values that stay the same are not copied.
// See docs/decisions/0108-cluster-time.md.
func ShiftTimes(h op.Hash, key []byte, rec op.Record, by int64, lookup func(key []byte) (op.Record, bool)) []op.Effect {
	shift := shifterOf(op.KindOf(key))
	s := recordShift{key: key, Record: rec, by: by, slot: h.SlotOf(key), lookup: lookup}
	s.Deadline = timeshift.Add(rec.Deadline, by)
	shift(&s, rec)
	if s.Deadline == rec.Deadline && len(s.pages) == 0 && bytes.Equal(s.Value, rec.Value) {
		return nil
	}
	return append(s.pages, op.Effect{Key: key, Record: s.Record})
}

// recordShift is a record whose deadline is shifted already.
type recordShift struct {
	op.Record
	key    []byte
	by     int64
	slot   uint16
	lookup func(key []byte) (op.Record, bool)
	pages  []op.Effect // that have changed
}

// shifterOf returns the function that completes a shift. Each kind must have one.
func shifterOf(kind op.RecordKind) func(s *recordShift, old op.Record) {
	switch kind {
	case op.ValueKind, op.TreeKind, op.QueueKind:
		return func(s *recordShift, old op.Record) {
			s.pages = op.ShiftCollection(&s.Record, old, s.slot, s.by, s.lookup)
		}
	case op.LockKind:
		return func(s *recordShift, old op.Record) { s.Value = lockop.ShiftLock(old, s.by) }
	case op.DeliveryKind:
		return func(s *recordShift, old op.Record) { s.Value = op.ShiftDelivery(old.Value, s.by) }
	case op.TermKind:
		return (*recordShift).term
	case op.LimitKind:
		return func(s *recordShift, _ op.Record) { s.word(0, 1000*s.by) } // when it is full, in µs
	case op.EventKind:
		return func(s *recordShift, _ op.Record) { s.word(0, s.by) } // when it was emitted
	case op.OutboxKind, op.ReaderKind:
		return func(s *recordShift, _ op.Record) { s.word(2, s.by) } // when the last event ends, or the lease
	case op.GhostKind:
		return (*recordShift).ghost
	case op.ReceiptKind: // the deadline is from the sender's clock
		return func(s *recordShift, old op.Record) { s.Deadline = old.Deadline }
	case op.ClientLockKind, op.MediaKind, op.ClaimKind, op.AnswerKind, op.WatchKind, op.TicketKind, op.GuardKind, op.PageKind, op.InviteKind, op.FunctionKind,
		op.EvictedKind, op.PieceKind, op.NamesKind, op.LeaseKind, op.OtherKind:
		return func(*recordShift, op.Record) {}
	}
	return nil
}

// word shifts the time in the i-th word of the value.
func (s *recordShift) word(i int, by int64) {
	if len(s.Value) < 8*(i+1) {
		return
	}
	s.Value = bytes.Clone(s.Value)
	binary.BigEndian.PutUint64(s.Value[8*i:], uint64(timeshift.Add(int64(op.WordAt(s.Value, i)), by)))
}

// ghost keeps the deadline, which is a constant unless the ghost is a draft.
func (s *recordShift) ghost(old op.Record) {
	if _, isDraft := op.DraftBytes(old); !isDraft {
		s.Deadline = old.Deadline
	}
}

func (s *recordShift) term(op.Record) {
	if bytes.Equal(s.key, lockop.TermKey) {
		s.word(0, s.by)
		s.word(1, s.by)
	}
}
