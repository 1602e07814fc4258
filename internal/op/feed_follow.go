package op

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
)

// Follow tells what has changed in a group after From, of the record at Key or, with Prefix, of all records
// whose key starts with it. Result: Detail has the events, see [DecodeEvents], and Next is the cursor to
// go on from, at any replica. Found reports whether there may be more events at once. With Wait, the answer
// comes when there is an event.
//
// A replica keeps the last events only. If it no longer has all after From, the result is Unmet, and Next is
// the oldest cursor from which it can go on. The zero cursor stands for now.
//
// Number is the epoch of the last change of the cluster map by which the group has lost slots. Other groups tell of these since.
//
// Version is the index of a [Flush] whose events have not all come, or 0. Its keys are gone already. Meanwhile, a request for a prefix
// without Wait is always Found, so it proves nothing to a cache. Unless it is empty, Value then has a byte that is 1 if there are more events
// at once, and the flushed databases with two bytes each, in big-endian order.
type Follow struct {
	OnSlot uint16 // one of the group
	Key    []byte
	Prefix bool
	From   Cursor
	Limit  int   // events, 1 to MaxKeys
	Wait   int64 // how long the answer may take, in ms
	// KeysOnly leaves out the values, so each event [WhySet] is Large.
	KeysOnly bool
}

// EvictedKeys is a prefix for [Follow]. It asks for the events [WhyEvicted] of all keys, from a feed that no other change displaces.
// Its cursors with a Number above 0 are good only for this prefix.
const EvictedKeys = AttachedPrefix + "evicted"

// Cursor is a position between the events of a group: before the event Number of the entry Index. It is the
// same on all replicas.
type Cursor struct {
	Index  uint64
	Number uint64 // from 0 on
}

// Compare orders cursors by their positions.
func (c Cursor) Compare(other Cursor) int {
	return cmp.Or(cmp.Compare(c.Index, other.Index), cmp.Compare(c.Number, other.Number))
}

// Append appends the encoded cursor, 16 bytes.
func (c Cursor) Append(b []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, c.Index), c.Number)
}

// DecodeCursor returns the cursor that [Cursor.Append] has written.
func DecodeCursor(b []byte) (Cursor, error) {
	if len(b) != 16 {
		return Cursor{}, fmt.Errorf("cursor: %d bytes, want 16", len(b))
	}
	return Cursor{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}, nil
}

// Why says what has happened to a record.
type Why uint8

// The kinds of events. Their numbers cross the wire.
const (
	WhySet     Why = 1 // it has a new value
	WhyTTL     Why = 2 // it has another time to live or protection
	WhyDeleted Why = 3
	WhyExpired Why = 4
	WhyEvicted Why = 5
)

// String returns the event as users spell it.
func (w Why) String() string {
	if names := [...]string{WhySet: "set", WhyTTL: "ttl", WhyDeleted: "deleted", WhyExpired: "expired", WhyEvicted: "evicted"}; int(w) < len(names) && w > 0 {
		return names[w]
	}
	return fmt.Sprintf("event %d", uint8(w))
}

// Removes reports whether the record is gone.
func (w Why) Removes() bool { return w >= WhyDeleted }

// Event is a change of a record.
type Event struct {
	At       Cursor // the position in front of it
	Why      Why
	Key      []byte
	Version  uint64 // of the record after the change; 0 if it has expired, was evicted, or was removed some time after a [Flush]
	Deadline int64  // of the record after the change, 0 if it has none
	Value    []byte // after a WhySet, unless it is Large
	Large    bool   // the value is larger than EventValue, or a hash, list, set, sorted set or stream
}

// EventValue is the length of the longest value that an event has, in bytes.
const EventValue = 1 << 10

// AppendEvent appends an encoded event: [key, why, version, deadline, value, cursor]. The value is nil if there is
// none, or if it is large.
func AppendEvent(b []byte, e *Event) []byte {
	b = AppendArray(b, 6)
	b = AppendBytes(b, e.Key)
	b = AppendUint(b, uint64(e.Why))
	b = AppendUint(b, e.Version)
	b = AppendInt(b, e.Deadline)
	if e.Why != WhySet || e.Large || len(e.Value) > EventValue && KindOf(e.Key) != NamesKind {
		b = append(b, EncodedNil)
	} else {
		b = AppendBytes(b, e.Value)
	}
	return e.At.Append(append(b, mpBin8, 16))
}

// AppendEventWithoutValue appends an encoded event as if its value were large.
func AppendEventWithoutValue(b, event []byte) []byte {
	r := Decoder{b: event[1:]}
	e := Event{Key: r.Bytes("key"), Why: Why(r.Uint("why")), Version: r.Uint("version"), Deadline: r.Int("deadline")}
	e.At = EventCursor(event)
	e.Large = true
	return AppendEvent(b, &e)
}

// EventKey returns the key of an encoded event.
func EventKey(event []byte) []byte {
	r := Decoder{b: event[1:]}
	return r.Bytes("key")
}

// EventCursor returns the position in front of an encoded event. It is at the end, where it is found without
// reading the rest.
func EventCursor(event []byte) Cursor {
	b := event[len(event)-16:]
	return Cursor{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}
}

// DecodeEvents returns the events in the Detail of the result of a [Follow]. They refer to its memory.
func DecodeEvents(detail []byte) (events []Event, err error) {
	for r := NewDecoder(detail); len(r.b) > 0 && r.err == nil; err = r.err {
		r.Tuple("event", 6)
		e := Event{Key: r.Bytes("key"), Why: Why(r.Uint("why")), Version: r.Uint("version"), Deadline: r.Int("deadline")}
		if r.Null() {
			e.Large = e.Why == WhySet
		} else {
			e.Value = r.Bytes("value")
		}
		if at := r.Bytes("cursor"); r.err == nil {
			e.At, r.err = DecodeCursor(at)
		}
		events = append(events, e)
	}
	return events, err
}

// Code depends on KeysOnly.
func (o Follow) Code() Code {
	if o.KeysOnly {
		return CodeFollowKeys
	}
	return CodeFollow
}

func (Follow) NumSlots() int     { return 1 }
func (o Follow) Slot(int) uint16 { return o.OnSlot }
func (o Follow) Patience() int64 { return o.Wait }

func (o Follow) Check(l Limits) *Error {
	switch {
	case o.Limit < 1 || o.Limit > MaxKeys:
		return Invalid("limit", "is %d; it must lie between 1 and %d", o.Limit, MaxKeys)
	case o.Prefix:
		return cmp.Or(checkPrefix("key", o.Key, l), CheckWait(o.Wait))
	case l.Hash.SlotOf(o.Key) != o.OnSlot:
		return Invalid("slot", "is %d; the key is in slot %d", o.OnSlot, l.Hash.SlotOf(o.Key))
	}
	return cmp.Or(l.CheckKey(o.Key), CheckWait(o.Wait))
}

func (o Follow) AppendTo(b []byte) []byte {
	b = AppendBool(AppendBytes(AppendUint(b, uint64(o.OnSlot)), o.Key), o.Prefix)
	b = AppendUint(AppendUint(b, o.From.Index), o.From.Number)
	return AppendInt(AppendInt(b, int64(o.Limit)), o.Wait)
}

func (r *Decoder) follow() Op { return r.followFields() }

func (r *Decoder) followKeys() Op {
	o := r.followFields()
	o.KeysOnly = true
	return o
}

func (r *Decoder) followFields() Follow {
	return Follow{
		OnSlot: r.Slot("slot"), Key: r.Bytes("key"), Prefix: r.Bool("prefix"),
		From: Cursor{r.Uint("index"), r.Uint("number")}, Limit: int(r.Int("limit")), Wait: r.Int("wait"),
	}
}

// Matches reports whether the operation asks for the events of a key.
func (o Follow) Matches(key []byte) bool {
	if !o.Prefix {
		return bytes.Equal(key, o.Key)
	}
	switch string(o.Key) {
	case NamedChanges, LoggedMessages, EvictedKeys:
		return true
	}
	return bytes.HasPrefix(key, o.Key) && KindOf(key) == ValueKind
}

// Events are what a [Follow] finds.
type Events struct {
	Encoded []byte
	Next    Cursor // behind them
	More    bool   // there may be more behind Next
	Gone    bool   // some are no longer there; Next is in front of the oldest that are
	Change  uint64 // the epoch of the last change of the cluster map by which the group has lost slots, or 0
	Flush   uint64 // the index of a flush whose events have not all come, or 0
	// Flushed are the databases of that flush, and of earlier ones whose events have not all come. It is nil for all.
	Flushed []int
}

func (o Follow) Read(v View) Result {
	e := v.Events(o)
	more := e.More || e.Flush != 0 && o.Prefix && o.Wait == 0
	return Result{Unmet: e.Gone, Found: more, Version: e.Flush, Next: e.Next.Append(nil), Number: int64(e.Change), Detail: e.Encoded, Value: e.encodeFlushed()}
}

func (e Events) encodeFlushed() []byte {
	if len(e.Flushed) == 0 {
		return nil
	}
	b := []byte{0}
	if e.More {
		b[0] = 1
	}
	for _, db := range e.Flushed {
		b = binary.BigEndian.AppendUint16(b, uint16(db))
	}
	return b
}

func (o Follow) Awaits(h Hash, res *Result) (c Change, most int64, waits bool) {
	flushed := o.Prefix && res.Version != 0 && res.Version >= o.From.Index
	news := len(res.Detail) > 0 || res.Unmet || res.Found || flushed
	return Change{Key: o.Key, Prefix: o.Prefix}, 0, !news && o.From != Cursor{}
}
