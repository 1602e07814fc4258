package backup

import (
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/server/transfer"
)

// Stranded counts the records that a conversion cannot move, because they belong to a slot and not to a key.
type Stranded struct {
	// Answers are the stored responses for HTTP idempotency keys. The last one expires at AnswersEnd, in ms since the Unix epoch.
	Answers    int
	AnswersEnd int64
	Events     int64 // of all outboxes, handled or not
	Unknown    int   // records that this version cannot interpret

	outboxes map[string]*outboxProgress
}

type outboxProgress struct {
	events  int64
	handled map[string]int64 // by consumer group
}

// add takes the stranded records of one slot. now is the time of the backup.
func (s *Stranded) add(records []op.Adopted, now int64) {
	view := op.Loose{Time: now, Records: map[string]op.Record{}}
	var parts []op.Keyed
	for _, rec := range records {
		if rec.Deadline != 0 && rec.Deadline <= now {
			continue
		}
		switch op.KindOf(rec.Key) {
		case op.AnswerKind:
			s.Answers++
			s.AnswersEnd = max(s.AnswersEnd, rec.Deadline)
		case op.OutboxKind:
			parts = append(parts, op.Keyed{Key: string(rec.Key), Record: rec.Record})
		case op.EventKind, op.ReaderKind:
			view.Records[string(rec.Key)] = rec.Record
		default:
			s.Unknown++
		}
	}
	for _, part := range parts {
		s.addOutbox(outboxop.OutboxBacklog(view, part))
	}
}

func (s *Stranded) addOutbox(name string, whole outboxop.EventBacklog, byGroup map[string]outboxop.EventBacklog) {
	if s.outboxes == nil {
		s.outboxes = map[string]*outboxProgress{}
	}
	outbox := s.outboxes[name]
	if outbox == nil {
		outbox = &outboxProgress{handled: map[string]int64{}}
		s.outboxes[name] = outbox
	}
	s.Events += whole.Events
	outbox.events += whole.Events
	for group, backlog := range byGroup {
		outbox.handled[group] += whole.Events - backlog.Events
	}
}

// Outboxes names the outboxes that have events.
func (s *Stranded) Outboxes() (names transfer.Names) {
	for _, name := range slices.Sorted(maps.Keys(s.outboxes)) {
		if s.outboxes[name].events > 0 {
			names.Add([]byte(name))
		}
	}
	return names
}

// Undrained returns the outboxes with events that one of their consumer groups has not handled, or that nobody has read.
func (s *Stranded) Undrained() (names []string) {
	for name, outbox := range s.outboxes {
		if !outbox.drained() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (o *outboxProgress) drained() bool {
	for _, handled := range o.handled {
		if handled < o.events {
			return false
		}
	}
	return o.events == 0 || len(o.handled) > 0
}
