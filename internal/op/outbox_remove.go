package op

import "cmp"

// removalSteps is how many events one operation removes at most.
const removalSteps = 4096

// OutboxParts names the parts of an outbox in up to [MaxKeys] slots, which belong to one group of replicas.
type OutboxParts struct {
	Outbox      []byte
	First, Last uint16
}

func (o OutboxParts) NumSlots() int     { return int(o.Last) - int(o.First) + 1 }
func (o OutboxParts) Slot(i int) uint16 { return o.First + uint16(i) }

// KeyAt is not the key of the part, so that transactions which emit events delay no removal.
func (o OutboxParts) KeyAt(_ Hash, i int) []byte { return readerKey(o.Slot(i), o.Outbox, nil) }

func (o OutboxParts) check() *Error {
	if o.First > o.Last || o.Last >= Slots || o.NumSlots() > MaxKeys {
		return Invalid("last", "slot %d does not lie between %d and %d", o.Last, o.First, min(int(o.First)+MaxKeys, Slots)-1)
	}
	return checkOutboxName("outbox", o.Outbox)
}

func (o OutboxParts) appendTo(b []byte) []byte {
	return appendUint(appendUint(appendBytes(b, o.Outbox), uint64(o.First)), uint64(o.Last))
}

func (r *reader) outboxParts() OutboxParts {
	return OutboxParts{Outbox: r.bytes("outbox"), First: r.slot("first"), Last: r.slot("last")}
}

// removeEvents removes the oldest events of a part while goes holds, and counts them in res. It sets res.Unmet if it stops early.
func (o OutboxParts) removeEvents(s State, slot uint16, part outboxPart, res *Result, goes func(number uint64, head Record) bool) {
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

func (TrimOutbox) Code() Code { return CodeTrimOutbox }

func (o TrimOutbox) Check(Limits) *Error {
	if len(o.Groups) == 0 || len(o.Groups) > MaxKeys {
		return Invalid("groups", "are %d; one operation takes 1 to %d", len(o.Groups), MaxKeys)
	}
	for _, group := range o.Groups {
		if err := checkOutboxName("group", group); err != nil {
			return err
		}
	}
	return cmp.Or(o.check(), checkAtLeast("age", o.Age, 0))
}

func (o TrimOutbox) AppendTo(b []byte) []byte {
	return appendBool(appendInt(appendList(o.appendTo(b), o.Groups, appendBytes), o.Age), o.SpareExpiring)
}

func (r *reader) trimOutbox() Op {
	o := TrimOutbox{OutboxParts: r.outboxParts()}
	for range r.list("groups", MaxKeys) {
		o.Groups = append(o.Groups, r.bytes("group"))
	}
	o.Age = r.int("age")
	o.SpareExpiring = r.bool("spare_expiring")
	return o
}

func (o TrimOutbox) Apply(s State) (res Result) {
	for slot := o.First; slot <= o.Last && !res.Unmet; slot++ {
		part := partOf(s, slot, o.Outbox)
		if part.first == 0 {
			continue
		}
		unhandled := o.firstUnhandled(s, slot, part)
		o.removeEvents(s, slot, part, &res, func(number uint64, head Record) bool {
			isSpared := o.SpareExpiring && head.Deadline != 0
			return number < unhandled && !isSpared && s.Now()-decodeEvent(head.Value).Time >= o.Age
		})
	}
	return res
}

// firstUnhandled returns the number of the first event that some group has not handled.
func (o TrimOutbox) firstUnhandled(v View, slot uint16, part outboxPart) uint64 {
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

func (DropOutbox) Code() Code                 { return CodeDropOutbox }
func (o DropOutbox) AppendTo(b []byte) []byte { return appendBytes(o.appendTo(b), o.Group) }
func (r *reader) dropOutbox() Op              { return DropOutbox{r.outboxParts(), r.bytes("group")} }

func (o DropOutbox) Check(Limits) *Error {
	if len(o.Group) == 0 {
		return o.check()
	}
	return cmp.Or(o.check(), checkOutboxName("group", o.Group))
}

func (o DropOutbox) Apply(s State) (res Result) {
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
func (o DropOutbox) dropPart(s State, slot uint16, res *Result) {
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
	o.removeEvents(s, slot, part, res, func(uint64, Record) bool { return true })
	if res.Number == removalSteps {
		res.Unmet = true
		return
	}
	for group := range part.eachGroup() {
		s.Remove(readerKey(slot, o.Outbox, group))
	}
	s.Remove(key)
}
