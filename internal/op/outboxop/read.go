package outboxop

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"sort"

	"github.com/ringraft/ringraft/internal/op"
)

// ReadEvents reads what a group of consumers has not handled yet, of an outbox in the slots First to Last, which belong to one group of
// replicas. It passes over parts that a consumer has taken. Without a Group, it reads all events.
//
// Result: Detail has the parts, see [DecodeEventParts]. Found reports whether there may be more, and Next is where to go on. With Wait, the
// answer comes when there is an event.
type ReadEvents struct {
	Outbox, Group []byte
	First, Last   uint16
	From          uint16 // the slot to begin with. After Last comes First
	After         uint64 // without a Group: the number of the last event of that slot that is known
	Limit         int    // events, up to MaxKeys. 0 asks for the head of one: it comes without its key and body
	Wait          int64  // how long the answer may take, in ms
}

// EventPart is what a slot has of an outbox.
type EventPart struct {
	OnSlot   uint16
	Next     uint64 // what the group has handled ends before that number; see [EventReader]
	Missed   uint64 // events between these two that are gone
	Failures uint64 // how often the first event was tried in vain
	Events   []OutboxEvent
}

// OutboxEvent is an event of an outbox.
type OutboxEvent struct {
	Number uint64 // in its part
	Time   int64  // when it was emitted, in ms since the Unix epoch
	Key    []byte
	Body   []byte
}

func (ReadEvents) Code() op.Code       { return op.CodeReadEvents }
func (o ReadEvents) NumSlots() int     { return int(o.Last) - int(o.First) + 1 }
func (o ReadEvents) Slot(i int) uint16 { return o.First + uint16(i) }
func (o ReadEvents) Patience() int64   { return o.Wait }

func (o ReadEvents) Check(op.Limits) *op.Error {
	switch {
	case o.First > o.Last || o.Last >= op.Slots:
		return op.Invalid("last", "slot %d does not lie between %d and %d", o.Last, o.First, op.Slots-1)
	case o.From < o.First || o.From > o.Last:
		return op.Invalid("from", "slot %d does not lie between %d and %d", o.From, o.First, o.Last)
	case o.Limit < 0 || o.Limit > op.MaxKeys:
		return op.Invalid("limit", "is %d; it must lie between 0 and %d", o.Limit, op.MaxKeys)
	case len(o.Group) > 0 && o.After != 0:
		return op.Invalid("after", "does not belong to a group, which has a cursor")
	case len(o.Group) > 0:
		return cmp.Or(checkOutboxName("outbox", o.Outbox), checkOutboxName("group", o.Group), op.CheckWait(o.Wait))
	}
	return cmp.Or(checkOutboxName("outbox", o.Outbox), op.CheckWait(o.Wait))
}

func (o ReadEvents) AppendTo(b []byte) []byte {
	b = op.AppendUint(op.AppendUint(op.AppendBytes(op.AppendBytes(b, o.Outbox), o.Group), uint64(o.First)), uint64(o.Last))
	return op.AppendInt(op.AppendInt(op.AppendUint(op.AppendUint(b, uint64(o.From)), o.After), int64(o.Limit)), o.Wait)
}

func decodeReadEvents(r *op.Decoder) op.Op {
	return ReadEvents{
		Outbox: r.Bytes("outbox"), Group: r.Bytes("group"), First: r.Slot("first"), Last: r.Slot("last"), From: r.Slot("from"),
		After: r.Uint("after"), Limit: int(r.Int("limit")), Wait: r.Int("wait"),
	}
}

// eventBytes is after how many bytes of events a page ends.
const eventBytes = 1 << 20

// eventPage is an answer in the making.
type eventPage struct {
	ReadEvents
	view  op.View
	left  int // events for which there is room
	bytes int
	parts []byte
	again int64 // when a part may be free that somebody has taken; 0: there is none

	noMemory *op.Error // the reader has refused the page, which then only counts its bytes
}

func (o ReadEvents) Read(v op.View) op.Result {
	page := eventPage{ReadEvents: o, view: v, left: max(o.Limit, 1)}
	slots := o.NumSlots()
	for i := range slots {
		slot := o.First + uint16((int(o.From-o.First)+i)%slots)
		after := uint64(0)
		if i == 0 {
			after = o.After
		}
		if last := page.add(slot, after); page.left == 0 || page.bytes >= eventBytes {
			return page.unlessRefused(op.Result{Found: true, Detail: page.parts, Next: op.Words(uint64(slot), last)})
		}
	}
	res := op.Result{Detail: page.parts}
	if page.again != 0 {
		res.TTL = max(page.again-v.Now(), 1)
	}
	return page.unlessRefused(res)
}

func (p *eventPage) unlessRefused(res op.Result) op.Result {
	if p.noMemory != nil {
		return op.Fail(p.noMemory)
	}
	return res
}

// loadEvent counts the bytes of an event, and returns what the page gets of it.
func (p *eventPage) loadEvent(head op.Record) OutboxEvent {
	if p.Limit == 0 {
		return OutboxEvent{Time: decodeEvent(head.Value).Time}
	}
	p.bytes += len(head.Value)
	p.noMemory = cmp.Or(op.ReserveAnswer(p.view, p.bytes), p.noMemory)
	if p.noMemory != nil {
		return OutboxEvent{}
	}
	return decodeEvent(head.Value) // events are never compressed
}

// add adds the events of a slot, and returns the number of the last one.
func (p *eventPage) add(slot uint16, after uint64) (last uint64) {
	part := partOf(p.view, slot, p.Outbox)
	if part.first == 0 {
		return 0
	}
	read, most := eventReader{next: after + 1}, p.left
	if len(p.Group) > 0 {
		if read = readerOf(p.view, slot, p.Outbox, p.Group); read.next >= part.next {
			return 0
		}
		if read.lease > p.view.Now() {
			p.again = min(cmp.Or(p.again, read.lease), read.lease)
			return 0
		}
		most = min(most, p.Limit/2+1) // one key must not keep all others waiting
	}
	first := firstEvent(p.view, slot, p.Outbox, part, read.next)
	var events []byte
	wallOffset := p.view.Clock().WallOffset
	n := 0
	for number := first; number < part.next && n < most && p.bytes < eventBytes; number++ {
		rec, found := p.view.Peek(eventKey(slot, p.Outbox, number))
		if !found { // a gap in the numbers ends the page
			break
		}
		if p.bytes > 0 && p.bytes+len(rec.Value) > op.MaxPayload {
			p.bytes = eventBytes // this event begins the next page
			break
		}
		e := p.loadEvent(rec)
		events = op.AppendInt(op.AppendUint(op.AppendArray(events, 4), number), e.Time+wallOffset)
		events = op.AppendBytes(op.AppendBytes(events, e.Key), e.Body)
		last = number
		n++
	}
	if n == 0 {
		return 0
	}
	p.left -= n
	p.parts = op.AppendUint(op.AppendUint(op.AppendArray(p.parts, 5), uint64(slot)), read.next)
	p.parts = op.AppendArray(op.AppendUint(op.AppendUint(p.parts, part.count(read.next)-part.count(first)), read.failures), n)
	p.parts = append(p.parts, events...)
	return last
}

// firstEvent returns the number of the first event from one number on that there still is, or that of the next one. The oldest ones go
// first.
func firstEvent(v op.Reader, slot uint16, outbox []byte, part outboxPart, from uint64) uint64 {
	exists := func(number uint64) bool {
		_, found := v.Peek(eventKey(slot, outbox, number))
		return found
	}
	for first, end := range part.runs(from) {
		if exists(first) {
			return first
		}
		if exists(end - 1) {
			return first + uint64(sort.Search(int(end-first), func(i int) bool { return exists(first + uint64(i)) }))
		}
	}
	return part.next
}

func decodeEvent(value []byte) (e OutboxEvent) {
	if len(value) < 9 {
		return e
	}
	length, n := binary.Uvarint(value[8:])
	if rest := value[8+max(n, 0):]; length <= uint64(len(rest)) {
		e = OutboxEvent{Time: int64(op.WordAt(value, 0)), Key: rest[:length], Body: rest[length:]}
	}
	return e
}

// DecodeEventParts returns the parts in the Detail of a result of [ReadEvents].
func DecodeEventParts(detail []byte) (parts []EventPart, err error) {
	for r := op.NewDecoder(bytes.Clone(detail)); r.More(); err = r.Err() {
		r.Tuple("part", 5)
		p := EventPart{OnSlot: r.Slot("slot"), Next: r.Uint("next"), Missed: r.Uint("missed"), Failures: r.Uint("failures")}
		for range r.List("events", op.MaxKeys) {
			r.Tuple("event", 4)
			p.Events = append(p.Events, OutboxEvent{Number: r.Uint("number"), Time: r.Int("time"), Key: r.Bytes("key"), Body: r.Bytes("body")})
		}
		parts = append(parts, p)
	}
	return parts, err
}

// lookAgain is how many ms a consumer waits at most if all events that there are belong to others. These may give them back early.
const lookAgain = 1000

// Awaits: an event changes its part, of which waiters know only the outbox.
func (o ReadEvents) Awaits(h op.Hash, res *op.Result) (c op.Change, most int64, waits bool) {
	if res.TTL > 0 {
		most = min(res.TTL, lookAgain)
	}
	return op.Change{Key: outboxKey(0, o.Outbox)}, most, len(res.Detail) == 0
}

// OutboxOf returns what those wait for who wait for an event, from the key of a part. It is nil for other keys.
func OutboxOf(key []byte) []byte {
	if op.KindOf(key) != op.OutboxKind {
		return nil
	}
	return outboxKey(0, key[op.AttachedHead:])
}
