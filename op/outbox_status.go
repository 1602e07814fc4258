package op

import (
	"bytes"
	"iter"
	"maps"
	"slices"
)

// mostGroups is how many groups of consumers a part of an outbox lists.
const mostGroups = 64

// enlist adds the group to those that a part lists, without those of which nothing is known any more.
func (o TakeEvents) enlist(s State, slot uint16) {
	key, p := outboxKey(slot, o.Outbox), partOf(s, slot, o.Outbox)
	if p.first == 0 || s.Locked(key) {
		return // it is tried again the next time
	}
	n, groups := 0, []byte(nil)
	for group := range p.eachGroup() {
		if bytes.Equal(group, o.Group) {
			return
		}
		if _, found := s.Lookup(readerKey(slot, o.Outbox, group)); found {
			groups = append(append(groups, byte(len(group))), group...)
			n++
		}
	}
	if n < mostGroups {
		p.groups = append(append(groups, byte(len(o.Group))), o.Group...)
		_, _, _ = s.Store(key, p.record())
	}
}

func (p outboxPart) eachGroup() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for b := p.groups; len(b) > 0; {
			end := min(1+int(b[0]), len(b))
			if !yield(b[1:end]) {
				return
			}
			b = b[end:]
		}
	}
}

// ShowOutbox tells how far the groups of consumers have come with an outbox, in the slots First to Last, which belong to one group of
// replicas. Result: Number is how many events there are, TTL how old the oldest is, in ms. Items has each group that has begun: Key is its
// name, Version how many events it has not handled, TTL how old the oldest of them is.
type ShowOutbox struct {
	Outbox      []byte
	First, Last uint16
}

func (ShowOutbox) Code() Code          { return CodeShowOutbox }
func (o ShowOutbox) NumSlots() int     { return int(o.Last) - int(o.First) + 1 }
func (o ShowOutbox) Slot(i int) uint16 { return o.First + uint16(i) }

func (o ShowOutbox) Check(Limits) *Error {
	if o.First > o.Last || o.Last >= Slots {
		return Invalid("last", "slot %d does not lie between %d and %d", o.Last, o.First, Slots-1)
	}
	return checkOutboxName("outbox", o.Outbox)
}

func (o ShowOutbox) AppendTo(b []byte) []byte {
	return appendUint(appendUint(appendBytes(b, o.Outbox), uint64(o.First)), uint64(o.Last))
}

func (r *reader) showOutbox() Op {
	return ShowOutbox{Outbox: r.bytes("outbox"), First: r.slot("first"), Last: r.slot("last")}
}

func (o ShowOutbox) Read(v View) (res Result) {
	type found struct {
		slot  uint16
		first uint64
		outboxPart
	}
	var parts []found
	names := map[string]bool{}
	for i := range o.NumSlots() {
		slot := o.First + uint16(i)
		p := partOf(v, slot, o.Outbox)
		if p.first == 0 {
			continue
		}
		first := firstEvent(v, slot, o.Outbox, p, 0)
		parts = append(parts, found{slot, first, p})
		res.Number += int64(p.count(first))
		res.TTL = max(res.TTL, ageOf(v, slot, o.Outbox, first))
		for group := range p.eachGroup() {
			names[string(group)] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		it := Item{Key: []byte(name), Found: true}
		for _, p := range parts { // also those where the group has not begun
			from := max(p.first, readerOf(v, p.slot, o.Outbox, it.Key).next)
			it.Version += p.count(from)
			it.TTL = max(it.TTL, ageOf(v, p.slot, o.Outbox, firstEvent(v, p.slot, o.Outbox, p.outboxPart, from)))
		}
		res.Items = append(res.Items, it)
	}
	return res
}

// ageOf returns how old an event is, in ms, 0 if there is none with that number.
func ageOf(v View, slot uint16, outbox []byte, number uint64) int64 {
	rec, found := headOf(v, eventKey(slot, outbox, number))
	if !found {
		return 0
	}
	return max(v.Now()-decodeEvent(rec.Value).Time, 1)
}
