package outboxop

import (
	"cmp"

	"github.com/ringraft/ringraft/internal/op"
)

// removalSteps is how many events one operation removes at most.
const removalSteps = 4096

// OutboxParts names the parts of an outbox in up to [op.MaxKeys] slots, which belong to one group of replicas.
type OutboxParts struct {
	Outbox      []byte
	First, Last uint16
}

func (o OutboxParts) NumSlots() int     { return int(o.Last) - int(o.First) + 1 }
func (o OutboxParts) Slot(i int) uint16 { return o.First + uint16(i) }

// KeyAt is not the key of the part, so that transactions which emit events delay no removal.
func (o OutboxParts) KeyAt(_ op.Hash, i int) []byte { return readerKey(o.Slot(i), o.Outbox, nil) }

func (o OutboxParts) check() *op.Error {
	if o.First > o.Last || o.Last >= op.Slots || o.NumSlots() > op.MaxKeys {
		return op.Invalid("last", "slot %d does not lie between %d and %d", o.Last, o.First, min(int(o.First)+op.MaxKeys, op.Slots)-1)
	}
	return checkOutboxName("outbox", o.Outbox)
}

func (o OutboxParts) appendTo(b []byte) []byte {
	return op.AppendUint(op.AppendUint(op.AppendBytes(b, o.Outbox), uint64(o.First)), uint64(o.Last))
}

func decodeOutboxParts(r *op.Decoder) OutboxParts {
	return OutboxParts{Outbox: r.Bytes("outbox"), First: r.Slot("first"), Last: r.Slot("last")}
}

// removeEvents removes the oldest events of a part while goes holds, and counts them in res. It sets res.Unmet if it stops early.
func (o OutboxParts) removeEvents(s op.State, slot uint16, part outboxPart, res *op.Result, goes func(number uint64, head op.Record) bool) {
	for first, end := range part.runs(firstEvent(s, slot, o.Outbox, part, 0)) {
		for number := first; number < end; number++ {
			key := eventKey(slot, o.Outbox, number)
			head, found := s.Peek(key)
			if found && !goes(number, head) {
				return
			}
			if res.Number == removalSteps {
				res.Unmet = true
				return
			}
			if found {
				s.Remove(key)
				res.Number++
			}
		}
	}
}

// TrimOutbox removes the events that all groups of consumers have handled. Result: Number is how many. With Unmet, there are more, and it
// must be repeated.
type TrimOutbox struct {
	OutboxParts
	// Groups are those of the whole outbox, see [ShowOutbox]. A part knows only the groups that have taken it.
	Groups [][]byte
	Age    int64 // ms; younger events stay
	// SpareExpiring leaves the events that end by themselves.
	SpareExpiring bool
}

func (TrimOutbox) Code() op.Code { return op.CodeTrimOutbox }

func (o TrimOutbox) Check(op.Limits) *op.Error {
	if len(o.Groups) == 0 || len(o.Groups) > op.MaxKeys {
		return op.Invalid("groups", "are %d; one operation takes 1 to %d", len(o.Groups), op.MaxKeys)
	}
	for _, group := range o.Groups {
		if err := checkOutboxName("group", group); err != nil {
			return err
		}
	}
	return cmp.Or(o.check(), op.CheckAtLeast("age", o.Age, 0))
}

func (o TrimOutbox) AppendTo(b []byte) []byte {
	return op.AppendBool(op.AppendInt(op.AppendList(o.appendTo(b), o.Groups, op.AppendBytes), o.Age), o.SpareExpiring)
}

func decodeTrimOutbox(r *op.Decoder) op.Op {
	o := TrimOutbox{OutboxParts: decodeOutboxParts(r)}
	for range r.List("groups", op.MaxKeys) {
		o.Groups = append(o.Groups, r.Bytes("group"))
	}
	o.Age = r.Int("age")
	o.SpareExpiring = r.Bool("spare_expiring")
	return o
}

func (o TrimOutbox) Apply(s op.State) (res op.Result) {
	for slot := o.First; slot <= o.Last && !res.Unmet; slot++ {
		part := partOf(s, slot, o.Outbox)
		if part.first == 0 {
			continue
		}
		unhandled := o.firstUnhandled(s, slot, part)
		o.removeEvents(s, slot, part, &res, func(number uint64, head op.Record) bool {
			isSpared := o.SpareExpiring && head.Deadline != 0
			return number < unhandled && !isSpared && s.Now()-decodeEvent(head.Value).Time >= o.Age
		})
	}
	return res
}

// firstUnhandled returns the number of the first event that some group has not handled.
func (o TrimOutbox) firstUnhandled(v op.View, slot uint16, part outboxPart) uint64 {
	first := part.next
	for _, group := range o.Groups {
		first = min(first, readerOf(v, slot, o.Outbox, group).next)
	}
	for group := range part.knownGroups(v, slot, o.Outbox) { // one may have begun since the sender has looked
		first = min(first, readerOf(v, slot, o.Outbox, group).next)
	}
	return first
}

// DropOutbox removes the parts of an outbox with their events, handled or not. With a Group, it removes only what is known of that group
// of consumers. Result: Found reports whether something was removed. With Unmet, it must be repeated.
type DropOutbox struct {
	OutboxParts
	Group []byte
}

func (DropOutbox) Code() op.Code              { return op.CodeDropOutbox }
func (o DropOutbox) AppendTo(b []byte) []byte { return op.AppendBytes(o.appendTo(b), o.Group) }
func decodeDropOutbox(r *op.Decoder) op.Op    { return DropOutbox{decodeOutboxParts(r), r.Bytes("group")} }

func (o DropOutbox) Check(op.Limits) *op.Error {
	if len(o.Group) == 0 {
		return o.check()
	}
	return cmp.Or(o.check(), checkOutboxName("group", o.Group))
}

func (o DropOutbox) Apply(s op.State) (res op.Result) {
	for slot := o.First; slot <= o.Last; slot++ {
		if len(o.Group) == 0 {
			o.dropPart(s, slot, &res)
			continue
		}
		_, existed := s.Remove(readerKey(slot, o.Outbox, o.Group))
		res.Found = res.Found || existed
	}
	return res
}

// dropPart removes the part last, because only it leads to the events and the groups.
func (o DropOutbox) dropPart(s op.State, slot uint16, res *op.Result) {
	key := outboxKey(slot, o.Outbox)
	part := partOf(s, slot, o.Outbox)
	if part.first == 0 {
		return
	}
	res.Found = true
	if s.Locked(key) {
		res.Unmet = true
		return
	}
	o.removeEvents(s, slot, part, res, func(uint64, op.Record) bool { return true })
	if res.Number == removalSteps {
		res.Unmet = true
		return
	}
	for group := range part.eachGroup() {
		s.Remove(readerKey(slot, o.Outbox, group))
	}
	s.Remove(key)
}
