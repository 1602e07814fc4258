package outboxop

import (
	"bytes"
	"iter"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// mostGroups is how many groups of consumers a part with expiring events lists. A lasting part lists all, up to [op.MaxKeys].
const mostGroups = 64

// enlist adds the group to those that a part lists, without those of which nothing is known any more. It returns false if a transaction
// has locked a lasting part: the group must not begin without being listed.
func (o TakeEvents) enlist(s op.State, slot uint16, p outboxPart) (mayBegin bool) {
	key := outboxKey(slot, o.Outbox)
	if p.first == 0 || p.lists(o.Group) {
		return true
	}
	if s.Locked(key) {
		return !p.isLasting() // it is tried again the next time
	}
	n, groups := 0, []byte(nil)
	for group := range p.knownGroups(s, slot, o.Outbox) {
		groups = append(append(groups, byte(len(group))), group...)
		n++
	}
	if n < mostGroups || p.isLasting() {
		p.groups = append(append(groups, byte(len(o.Group))), o.Group...)
		_, _, _ = s.Store(key, p.record())
	}
	return true
}

// checkGroups refuses a new group of a lasting part that can list no more.
func (o TakeEvents) checkGroups(v op.View, slot uint16) *op.Error {
	p := partOf(v, slot, o.Outbox)
	if !p.isLasting() || p.lists(o.Group) || len(slices.Collect(p.knownGroups(v, slot, o.Outbox))) < op.MaxKeys {
		return nil
	}
	return op.Invalid("group", "is new, and the outbox has %d, the limit: remove one with ringraft outbox forget", op.MaxKeys)
}

func (p outboxPart) lists(group []byte) bool {
	for listed := range p.eachGroup() {
		if bytes.Equal(listed, group) {
			return true
		}
	}
	return false
}

// knownGroups returns the listed groups that have neither expired nor been dropped.
func (p outboxPart) knownGroups(v op.View, slot uint16, outbox []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for group := range p.eachGroup() {
			_, known := v.Lookup(readerKey(slot, outbox, group))
			if known && !yield(group) {
				return
			}
		}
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

func (ShowOutbox) Code() op.Code       { return op.CodeShowOutbox }
func (o ShowOutbox) NumSlots() int     { return int(o.Last) - int(o.First) + 1 }
func (o ShowOutbox) Slot(i int) uint16 { return o.First + uint16(i) }

func (o ShowOutbox) Check(op.Limits) *op.Error {
	if o.First > o.Last || o.Last >= op.Slots {
		return op.Invalid("last", "slot %d does not lie between %d and %d", o.Last, o.First, op.Slots-1)
	}
	return checkOutboxName("outbox", o.Outbox)
}

func (o ShowOutbox) AppendTo(b []byte) []byte {
	return op.AppendUint(op.AppendUint(op.AppendBytes(b, o.Outbox), uint64(o.First)), uint64(o.Last))
}

func decodeShowOutbox(r *op.Decoder) op.Op {
	return ShowOutbox{Outbox: r.Bytes("outbox"), First: r.Slot("first"), Last: r.Slot("last")}
}

func (o ShowOutbox) Read(v op.View) (res op.Result) {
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
		for group := range p.knownGroups(v, slot, o.Outbox) {
			names[string(group)] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		it := op.Item{Key: []byte(name), Found: true}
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
func ageOf(v op.Reader, slot uint16, outbox []byte, number uint64) int64 {
	rec, found := v.Peek(eventKey(slot, outbox, number))
	if !found {
		return 0
	}
	return max(v.Now()-decodeEvent(rec.Value).Time, 1)
}

// EventBacklog describes the events that a consumer group has not handled.
type EventBacklog struct {
	Events  int64 // are still stored
	Dropped int64 // have expired or were evicted
	Age     int64 // of the oldest stored one, in ms
}

// OutboxBacklog measures the part of an outbox in a record of [op.OutboxKind]. whole is the backlog of a group that has not begun to read it.
func OutboxBacklog(v op.Reader, k op.Keyed) (name string, whole EventBacklog, byGroup map[string]EventBacklog) {
	key, part := []byte(k.Key), readPart(k.Record)
	slot, outbox := v.SlotHash().SlotOf(key), key[op.AttachedHead:]
	from := func(next uint64) EventBacklog {
		first := firstEvent(v, slot, outbox, part, next)
		stored := part.count(first)
		return EventBacklog{Events: int64(stored), Dropped: int64(part.count(next) - stored), Age: ageOf(v, slot, outbox, first)}
	}
	byGroup = map[string]EventBacklog{}
	for group := range part.eachGroup() {
		if reader := readerOf(v, slot, outbox, group); reader.token != 0 { // else it has expired
			byGroup[string(group)] = from(reader.next)
		}
	}
	return k.Key[op.AttachedHead:], from(0), byGroup
}
