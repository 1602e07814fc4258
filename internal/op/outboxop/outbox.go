package outboxop

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/ringraft/ringraft/internal/op"
)

// An outbox is a list of events that are written together with the changes that they tell of. It has a part in each slot where
// something was emitted. So an event is in the same entry of the log as the change, and the events of a key are in order.
//
//	OutboxKind  outbox           first, next, until: see outboxPart
//	EventKind   number outbox    an event: time, key, body
//	ReaderKind  outbox 0 group   how far a group of consumers has come: see eventReader
//
// The events of a part have consecutive numbers, except across a restore or a recovery. They go the oldest first: by
// [TrimOutbox], at the time that their sender has chosen, or if the memory is full and the policy evicts. A group that has not read them is
// told how many it has missed. See docs/decisions/0069-queues.md.

const (
	// MaxOutboxName is the length of the longest name of an outbox or a group of consumers, in bytes.
	MaxOutboxName = 200
	// MaxKeep is the longest time after which an event can expire, in ms.
	MaxKeep = 30 * day
	// DefaultKeep is what clients send if the user has chosen no time. With the switch SafeDefaults, such an event does not expire.
	DefaultKeep = 7 * day
	day         = 24 * 3600 * 1000 // in ms
	// Where events expire, what is known of a group ends later than all that it has read, and the part later than that.
	readerTime = MaxKeep + day
	partTime   = readerTime + 2*day
)

func outboxKey(slot uint16, outbox []byte) []byte { return op.AttachedKey(slot, op.OutboxKind, outbox) }

func eventKey(slot uint16, outbox []byte, number uint64) []byte {
	var name [8 + MaxOutboxName]byte
	binary.BigEndian.PutUint64(name[:], number)
	return op.AttachedKey(slot, op.EventKind, name[:8+copy(name[8:], outbox)])
}

func readerKey(slot uint16, outbox, group []byte) []byte {
	return op.AttachedKey(slot, op.ReaderKind, append(append(bytes.Clone(outbox), 0), group...))
}

// Emit puts an event about a key into an outbox. Result: Number is that of the event in the key's slot.
type Emit struct {
	Key    []byte
	Outbox []byte
	Body   []byte
	Keep   int64 // [DefaultKeep], or the result of [ExpireAfter]
}

// ExpireAfter returns the Keep of an event that expires after some ms, whoever has read it.
func ExpireAfter(ms int64) int64 {
	if ms == DefaultKeep {
		return ms + 1
	}
	return ms
}

// EventID returns the id of an event.
func EventID(slot uint16, number uint64) string { return fmt.Sprintf("%d-%d", slot, number) }

func (Emit) Code() op.Code     { return op.CodeEmit }
func (Emit) NumSlots() int     { return 1 }
func (o Emit) ValueBytes() int { return len(o.Key) + len(o.Body) }

func (o Emit) KeyAt(h op.Hash, _ int) []byte { return outboxKey(h.SlotOf(o.Key), o.Outbox) }

func (o Emit) Check(l op.Limits) *op.Error {
	if len(o.Body) > l.MaxValue {
		return op.Invalid("event", "has %d bytes; the limit is %d (setting max-value-bytes)", len(o.Body), l.MaxValue)
	}
	return cmp.Or(op.CheckMillis("keep", o.Keep, 1, MaxKeep), checkOutboxName("outbox", o.Outbox), l.CheckKey(o.Key), op.CheckClientKey(o.Key))
}

func checkOutboxName(field string, name []byte) *op.Error {
	switch {
	case len(name) == 0 || len(name) > MaxOutboxName:
		return op.Invalid(field, "has a name of %d bytes; it has 1 to %d", len(name), MaxOutboxName)
	case bytes.IndexByte(name, 0) >= 0:
		return op.Invalid(field, "has a name with a zero byte")
	}
	return nil
}

func (o Emit) AppendTo(b []byte) []byte {
	return op.AppendInt(op.AppendBytes(op.AppendBytes(op.AppendBytes(b, o.Key), o.Outbox), o.Body), o.Keep)
}

func decodeEmit(r *op.Decoder) op.Op {
	return Emit{Key: r.Bytes("key"), Outbox: r.Bytes("outbox"), Body: r.Bytes("event"), Keep: r.Int("keep")}
}

func (o Emit) Grows(s op.State) (int64, bool) {
	part := outboxKey(s.SlotHash().SlotOf(o.Key), o.Outbox)
	p := o.part(s, part)
	_, grow := o.cost(s, part, &p)
	return grow, true
}

// part returns the part at key, ready for the next event. Its memory is good until the first Store.
func (o Emit) part(s op.State, key []byte) outboxPart {
	floor := op.FloorOf(s)
	rec, _ := s.Peek(key)
	p := readPart(rec)
	// The slot has given out more versions than it ever had events, so no number comes twice.
	switch fresh := s.LastVersion(s.SlotHash().SlotOf(o.Key)) + 1; {
	case p.first == 0:
		p.first, p.next = fresh, fresh
	case p.next <= floor:
		p.skipTo(fresh)
	}
	return p
}

// cost returns the size of the event's value, at most, and how much the outbox grows.
func (o Emit) cost(s op.State, part []byte, p *outboxPart) (size int, grow int64) {
	size = 8 + binary.MaxVarintLen16 + len(o.Key) + len(o.Body)
	return size, s.Cost(len(part)+8, size) + s.Cost(len(part), p.size())
}

// deadline returns when the next event of a part expires, or 0. It is never before the previous one.
func (o Emit) deadline(s op.State, slot uint16, p outboxPart) int64 {
	if !s.Switches().SafeDefaults {
		return max(p.until, s.Now()+o.Keep)
	}
	if o.Keep == DefaultKeep || p.until == 0 && firstEvent(s, slot, o.Outbox, p, 0) < p.next {
		return 0
	}
	return max(p.until, s.Now()+o.Keep)
}

func (o Emit) Apply(s op.State) op.Result {
	slot := s.SlotHash().SlotOf(o.Key)
	part := outboxKey(slot, o.Outbox)
	p := o.part(s, part)
	size, grow := o.cost(s, part, &p)
	reserved, full := op.ReserveOnly(s, grow)
	if reserved {
		return op.Result{Err: full}
	}
	number := p.next
	p.until = o.deadline(s, slot, p)
	p.next++
	value := binary.BigEndian.AppendUint64(make([]byte, 0, size), uint64(s.Now()))
	value = append(append(binary.AppendUvarint(value, uint64(len(o.Key))), o.Key...), o.Body...)
	next := p.record()
	err := s.Surely(grow, func() {
		_, _, _ = s.Store(part, next)
		_, _, _ = s.Store(eventKey(slot, o.Outbox, number), op.Record{Value: value, Deadline: p.until})
	})
	if err != nil {
		return op.Fail(err)
	}
	return op.Result{Number: int64(number)}
}

var _ op.Emitter = Emit{}

func (o Emit) EventBytes() int { return o.ValueBytes() }
