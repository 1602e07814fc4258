package op

import (
	"bytes"
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
)

// ShiftTimes returns the changes that add so many ms to all times of a record, or nil if it has none. The last change is that of the
// record itself, and the others are of its pages, which lookup finds. Values that stay the same are not copied.
// See docs/decisions/0108-cluster-time.md.
func (h Hash) ShiftTimes(key []byte, rec Record, by int64, lookup func(key []byte) (Record, bool)) []Effect {
	shift := shifterOf(KindOf(key))
	s := recordShift{key: key, Record: rec, by: by, pages: pages{lookup: lookup, slot: h.SlotOf(key)}}
	s.Deadline = timeshift.Add(rec.Deadline, by)
	shift(&s, rec)
	if s.Deadline == rec.Deadline && len(s.pages.drafts) == 0 && bytes.Equal(s.Value, rec.Value) {
		return nil
	}
	var effects []Effect
	for _, d := range s.pages.drafts {
		page := Record{Value: bytes.Clone(d.page), Protected: true}
		effects = append(effects, Effect{Key: bytes.Clone(s.pages.key(d.number)), Removes: d.page == nil, Record: page})
	}
	return append(effects, Effect{Key: key, Record: s.Record})
}

// recordShift is a record whose deadline is shifted already.
type recordShift struct {
	Record
	key   []byte
	by    int64
	pages pages
}

// shifterOf returns the function that completes a shift. Each kind must have one.
func shifterOf(kind RecordKind) func(s *recordShift, old Record) {
	switch kind {
	case ValueKind, TreeKind, QueueKind:
		return (*recordShift).collection
	case LockKind:
		return (*recordShift).lock
	case DeliveryKind:
		return (*recordShift).delivery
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

func (s *recordShift) lock(old Record) {
	l := decodeLock(old)
	for i := range l.places {
		l.places[i].deadline = timeshift.Add(l.places[i].deadline, s.by)
	}
	s.Value = l.encode()
}

func (s *recordShift) delivery(old Record) {
	d, ok := decodeDelivery(old.Value)
	if !ok {
		return
	}
	d.due = timeshift.Add(d.due, s.by)
	d.ends = timeshift.Add(d.ends, s.by)
	s.Value = d.encode()
}

func (s *recordShift) collection(old Record) {
	t, ok := openTree(old, &s.pages)
	if !ok {
		return
	}
	call := collection.Call{Tree: t.Tree, Type: t.kind}
	changed := call.ShiftTimes(s.by)
	if !changed {
		return
	}
	s.Value = bytes.Clone(t.encode())
	if old.EndsWithFields() {
		label := old.label()
		s.Record = s.withDeadlines(timeshift.Add(label[labelOwn], s.by), timeshift.Add(label[labelLastField], s.by))
	}
}
