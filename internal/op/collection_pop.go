package op

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
)

// Pop takes elements out of a collection for a client of a node, as the same [Element] would. The node may die before they have reached
// the client. So they also go into an attached record, a delivery. The node removes it when the client has the elements. If it is still
// there after DeliveryTime, the leader of the group puts them back with a [Requeue]. See docs/decisions/0072-deliveries.md.
type Pop struct {
	Element
	Delivery []byte // the name of the delivery; no other has it
}

// DeliverySource is the process of a node that pops elements for its clients. The names of its deliveries begin with it.
type DeliverySource [8]byte

// NewDeliverySource returns the source for a process with a random number.
func NewDeliverySource(node string, random uint32) (s DeliverySource) {
	binary.BigEndian.PutUint32(s[:], uint32(xxhash.Sum64String(node)))
	binary.BigEndian.PutUint32(s[4:], random)
	return s
}

// Of reports whether the process is one of the node.
func (s DeliverySource) Of(node string) bool {
	return binary.BigEndian.Uint32(s[:]) == uint32(xxhash.Sum64String(node))
}

// Name returns the name of a delivery with that number.
func (s DeliverySource) Name(number uint64) []byte {
	return binary.BigEndian.AppendUint64(s[:8:8], number)
}

const (
	// DeliverySize is the length of the name of a delivery, in bytes: of its source and its number.
	DeliverySize = 8 + 8
	// DeliveryTime is how long a node has for a delivery, in ms. It is longer than a node tries to get the answer to a write. Otherwise
	// elements would often come back that a client gets later.
	DeliveryTime = 10_000
	// GoneTime is how long a node has if the leader of the group does not reach it, in ms.
	GoneTime = 1000
)

// DeliveryKey returns the key of a delivery of elements that were at key.
func (h Hash) DeliveryKey(key, name []byte) []byte {
	return AttachedKey(h.SlotOf(key), DeliveryKind, name)
}

// Delivers reports whether the elements that a command takes out can be put back, so that it can be a [Pop].
func Delivers(name string) bool {
	switch name {
	case "lpop", "rpop", "zpopmin", "zpopmax":
		return true
	}
	return false
}

func (Pop) Code() Code { return CodePop }

func (o Pop) Check(l Limits) *Error {
	return cmp.Or(o.Element.Check(l), checkDelivery(o.Delivery), checkPops(o.Name))
}

func checkPops(name []byte) *Error {
	if !Delivers(string(name)) {
		return Invalid("name", "%.40q takes nothing out that could be put back", name)
	}
	return nil
}

func checkDelivery(name []byte) *Error {
	if len(name) != DeliverySize {
		return Invalid("delivery", "has %d bytes; it has %d", len(name), DeliverySize)
	}
	return nil
}

func (o Pop) AppendTo(b []byte) []byte { return AppendBytes(o.Element.AppendTo(b), o.Delivery) }
func (r *Decoder) pop() Op             { return Pop{r.element().(Element), r.Bytes("delivery")} }

func (o Pop) Apply(s State) Result {
	before, _ := s.Peek(o.Key)
	ends := before.Deadline
	res := o.Element.Apply(s)
	answer, err := res.Elements()
	if err != nil || !Delivers(string(o.Name)) || len(answer.List) == 0 && !answer.Found {
		return res
	}
	d := delivery{due: s.Now() + DeliveryTime, ends: ends, back: o.back(answer)}
	_ = s.Surely(0, func() { // it cannot fail without growth: the elements have had their room before
		_, _, _ = s.Store(s.SlotHash().DeliveryKey(o.Key, o.Delivery), Record{Value: d.encode(), Protected: true})
	})
	return res
}

// AttachDelivery returns the delivery for a pop that a node has run outside the log. ends is the collection's deadline.
func (h Hash) AttachDelivery(o Pop, popped collection.Answer, ends int64) Attach {
	return Attach{Key: h.DeliveryKey(o.Key, o.Delivery), Value: delivery{ends: ends, back: o.back(popped)}.encode()}
}

// back returns what puts elements back to where they were.
func (o Pop) back(popped collection.Answer) Element {
	elements := popped.List
	if popped.Shape == collection.Value {
		elements = [][]byte{popped.Value}
	}
	e := Element{Key: o.Key, Seed: o.Seed}
	switch string(o.Name) {
	case "lpop":
		e.Name, e.Args = []byte("lpush"), elements
	case "rpop":
		e.Name, e.Args = []byte("rpush"), elements
	default: // these are members and their scores. ZADD wants them the other way round, too
		e.Name, e.Args = []byte("zadd"), append(elements, []byte("nx")) // a score that was set meanwhile is newer
	}
	slices.Reverse(e.Args)
	return e
}

// delivery is the value of the record.
type delivery struct {
	due  int64 // when the elements are to be put back, in group time
	ends int64 // the deadline of the collection; 0: none
	back Element
}

// encode returns the time, big-endian, and then the rest.
func (d delivery) encode() []byte {
	return d.back.AppendTo(AppendInt(binary.BigEndian.AppendUint64(nil, uint64(d.due)), d.ends))
}

func decodeDelivery(b []byte) (d delivery, ok bool) {
	if len(b) < 8 {
		return d, false
	}
	r := NewDecoder(b[8:])
	r.stored = true
	d.due, d.ends = DeliveryDue(b), r.Int("ends")
	d.back, ok = r.element().(Element)
	return d, ok && r.done() == nil
}

// DeliveryDue returns when the elements in a delivery are to be put back, in group time.
func DeliveryDue(value []byte) int64 {
	if len(value) < 8 {
		return 0
	}
	return int64(binary.BigEndian.Uint64(value))
}

// Requeue puts the elements of a delivery back to the end of the list where they were, or into the sorted set with their scores. Result:
// Found reports whether the delivery was still there. Unmet reports that the key has another type now, so they are lost.
type Requeue struct {
	Key      []byte
	Delivery []byte
}

// Source returns the process that has popped the elements.
func (o Requeue) Source() DeliverySource { return DeliverySource(o.Delivery[:8]) }

// RequeueOf returns the operation for a delivery. ok is false if it is damaged.
func RequeueOf(key, value []byte) (o Requeue, ok bool) {
	d, ok := decodeDelivery(value)
	if !ok || len(key) != AttachedHead+DeliverySize {
		return o, false
	}
	return Requeue{Key: bytes.Clone(d.back.Key), Delivery: bytes.Clone(key[AttachedHead:])}, true
}

func (Requeue) Code() Code               { return CodeRequeue }
func (Requeue) NumSlots() int            { return 1 }
func (o Requeue) KeyAt(Hash, int) []byte { return o.Key }

func (o Requeue) Check(l Limits) *Error { return cmp.Or(l.CheckKey(o.Key), checkDelivery(o.Delivery)) }

func (o Requeue) AppendTo(b []byte) []byte { return AppendBytes(AppendBytes(b, o.Key), o.Delivery) }
func (r *Decoder) requeue() Op             { return Requeue{Key: r.Bytes("key"), Delivery: r.Bytes("delivery")} }

func (o Requeue) Apply(s State) Result {
	at := s.SlotHash().DeliveryKey(o.Key, o.Delivery)
	rec, found := s.Lookup(at)
	if !found {
		return Result{}
	}
	res := Result{Found: true}
	d, ok := decodeDelivery(rec.Value)
	ok = ok && (len(d.back.Args) <= readArguments || s.Switches().Corrected)
	if ok && (d.ends == 0 || d.ends > s.Now()) {
		_, stands := s.Peek(o.Key)
		back := d.back.Apply(s)
		switch {
		case back.Err.Is(ErrOutOfMemory):
			return back // the delivery stays, for another try
		case back.Err != nil:
			res.Unmet = true
		case !stands && d.ends != 0:
			s.Amend(o.Key, d.ends, true)
		}
	}
	s.Remove(at)
	return res
}

// ConfirmsDeliveries reports whether an operation only removes deliveries. No client waits for that.
func ConfirmsDeliveries(o Op) bool {
	removal, ok := o.(MDelete)
	return ok && !slices.ContainsFunc(removal.Keys, func(key []byte) bool { return KindOf(key) != DeliveryKind })
}

// ShiftDelivery returns the value of a delivery with so many ms added to its times.
func ShiftDelivery(value []byte, by int64) []byte {
	d, ok := decodeDelivery(value)
	if !ok {
		return value
	}
	d.due = timeshift.Add(d.due, by)
	d.ends = timeshift.Add(d.ends, by)
	return d.encode()
}
