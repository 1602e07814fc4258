package outboxop

import (
	"cmp"

	"github.com/ringraft/ringraft/internal/op"
)

// eventReader is how far a group of consumers has come in a part of an outbox.
type eventReader struct {
	next     uint64 // the number of the first event that it has not handled; 0: it has not begun
	token    uint64 // of the consumer that had the part last
	lease    int64  // nobody else gets the part before that time
	failures uint64 // of the next event
}

// readerSize is the length of its encoding.
const readerSize = 4 * 8

func readerOf(v op.Reader, slot uint16, outbox, group []byte) (r eventReader) {
	if rec, _ := v.Lookup(readerKey(slot, outbox, group)); len(rec.Value) == readerSize {
		r.next, r.token, r.lease, r.failures = op.WordAt(rec.Value, 0), op.WordAt(rec.Value, 1), int64(op.WordAt(rec.Value, 2)), op.WordAt(rec.Value, 3)
	}
	return r
}

// TakeEvents takes parts of an outbox for a consumer, and notes how far it has come. A part is taken by one consumer of a group at a time,
// so each gets the events of a key in order. Result: Items, one for each part: Found reports whether the consumer has the part now, Version
// is the token. It is 0 if another consumer has got the part.
type TakeEvents struct {
	Outbox, Group []byte
	Parts         []EventReader
}

// EventReader is a consumer's claim to a part.
type EventReader struct {
	OnSlot uint16
	Token  uint64 // 0: the consumer has not had the part
	// Next is the number of the first event that was not handled. Whoever takes the part says what it has read there: if others have
	// come further since, it does not get the part.
	Next     uint64
	Lease    int64  // ms from now on; 0: the part is given back
	Failures uint64 // how often the event Next was tried
	Done     bool   // the part is given back, unless there is an event from Next on
}

func (TakeEvents) Code() op.Code       { return op.CodeTakeEvents }
func (o TakeEvents) NumSlots() int     { return len(o.Parts) }
func (o TakeEvents) Slot(i int) uint16 { return o.Parts[i].OnSlot }
func (o TakeEvents) KeyAt(_ op.Hash, i int) []byte {
	return readerKey(o.Parts[i].OnSlot, o.Outbox, o.Group)
}

func (o TakeEvents) Check(op.Limits) *op.Error {
	if len(o.Parts) == 0 || len(o.Parts) > op.MaxKeys {
		return op.Invalid("parts", "are %d; one operation takes 1 to %d", len(o.Parts), op.MaxKeys)
	}
	for _, p := range o.Parts {
		if p.Lease < 0 || p.Lease > op.MaxLease {
			return op.Invalid("lease", "is %d ms; the limit is %d", p.Lease, int64(op.MaxLease))
		}
	}
	return cmp.Or(checkOutboxName("outbox", o.Outbox), checkOutboxName("group", o.Group))
}

func (o TakeEvents) AppendTo(b []byte) []byte { // [outbox, group, [[slot, token, next, lease, failures, done]…]]
	return op.AppendList(op.AppendBytes(op.AppendBytes(b, o.Outbox), o.Group), o.Parts, func(b []byte, p EventReader) []byte {
		b = op.AppendUint(op.AppendUint(op.AppendUint(op.AppendArray(b, 6), uint64(p.OnSlot)), p.Token), p.Next)
		return op.AppendBool(op.AppendUint(op.AppendInt(b, p.Lease), p.Failures), p.Done)
	})
}

func decodeTakeEvents(r *op.Decoder) op.Op {
	o := TakeEvents{Outbox: r.Bytes("outbox"), Group: r.Bytes("group")}
	for range r.List("parts", op.MaxKeys) {
		r.Tuple("part", 6)
		o.Parts = append(o.Parts, EventReader{
			OnSlot: r.Slot("slot"), Token: r.Uint("token"), Next: r.Uint("next"), Lease: r.Int("lease"), Failures: r.Uint("failures"), Done: r.Bool("done"),
		})
	}
	return o
}

func (o TakeEvents) Apply(s op.State) op.Result {
	res, grow := op.Result{Items: make([]op.Item, len(o.Parts))}, int64(0)
	for i := range o.Parts {
		key := readerKey(o.Parts[i].OnSlot, o.Outbox, o.Group)
		if _, found := s.Lookup(key); found {
			continue
		}
		if err := o.checkGroups(s, o.Parts[i].OnSlot); err != nil {
			return op.Fail(err)
		}
		grow += s.Cost(len(key), readerSize)
	}
	if state, overdraws := s.(op.Group); overdraws && s.Switches().SafeDefaults { // events that fill the group must not stop their consumers
		outer := state.SetOverdraft(op.SmallOverdraft)
		defer state.SetOverdraft(outer)
	}
	err := s.Surely(grow, func() {
		for i, p := range o.Parts {
			res.Items[i].Version, res.Items[i].Found = o.take(s, p)
		}
	})
	if err != nil {
		return op.Fail(err)
	}
	return res
}

// take returns the token of the part, and whether the consumer has it now.
func (o TakeEvents) take(s op.State, p EventReader) (token uint64, has bool) {
	now := readerOf(s, p.OnSlot, o.Outbox, o.Group)
	next := eventReader{next: max(p.Next, now.next), token: p.Token, failures: p.Failures}
	part := partOf(s, p.OnSlot, o.Outbox)
	switch {
	case p.Token != 0 && p.Token != now.token, p.Token == 0 && (now.lease > s.Now() || p.Next != now.next):
		return 0, false
	case p.Token == 0:
		mayBegin := o.enlist(s, p.OnSlot, part)
		if !mayBegin {
			return 0, false
		}
		next.token = s.LastVersion(p.OnSlot) + 1 // that of this change
	}
	has = p.Lease > 0 && !(p.Done && next.next >= part.next)
	if has {
		next.lease = s.Now() + p.Lease
	}
	rec := op.Record{Value: op.Words(next.next, next.token, uint64(next.lease), next.failures), Protected: true}
	if !part.isLasting() {
		rec.Deadline = s.Now() + max(readerTime, p.Lease)
	}
	_, _, _ = s.Store(readerKey(p.OnSlot, o.Outbox, o.Group), rec)
	return next.token, has
}
