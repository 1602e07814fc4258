package op

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
)

// Fenced does Op for the holder of a lock: it fails with KindFenced, and does nothing, once a newer holder
// has written to one of the same slots. The lock may be in another group.
//
// Each slot has a guard for the lock, a record with the newest token that was admitted there. For a token that
// was not admitted yet, Fenced does nothing and fails with KindNotAdmitted. The Number of the result is the
// group's time. The caller then makes sure that the token holds the lock, with [Held], and repeats Fenced
// with this number as Since. In the slot of the lock itself, the lock is looked at, and needs no guard.
//
// So in the log of each slot, the tokens of such writes never go down. See docs/decisions/0044-fencing.md.
type Fenced struct {
	Name  []byte // of the lock
	Token uint64
	Since int64 // the group's time before the caller saw that the token holds the lock; 0: it has not looked
	Op    Op    // on keys of one group
}

const (
	// admissionTime is how long after Since a token can be admitted, in ms.
	admissionTime = 5000
	// guardTime is how long a guard lasts after it was last used, in ms. It must not be less than
	// admissionTime.
	guardTime = 60_000
)

func fencable(s *Spec) bool { return s.Traits&(InTxn|Numbered) != 0 && s.Code != CodeFenced }

func (Fenced) Code() Code      { return CodeFenced }
func (o Fenced) inner() Keyful { return o.Op.(Keyful) }

// NumSlots counts the keys of Op, and a guard for each of them. Guards in the same slot are the same, but to find that out for each one
// would take long.
func (o Fenced) NumSlots() int { return 2 * o.inner().NumSlots() }

// SlotIn puts a guard into the slot of its key, also if it needs no record.
func (o Fenced) SlotIn(h Hash, i int) uint16 { return h.SlotAt(o.inner(), i%o.inner().NumSlots()) }

// KeyAt returns the keys of Op, then those of the guards. The slot of the lock has none.
func (o Fenced) KeyAt(h Hash, i int) []byte {
	if i < o.inner().NumSlots() {
		return o.inner().KeyAt(h, i)
	}
	if slot := h.SlotAt(o.inner(), i%o.inner().NumSlots()); slot != h.SlotOf(o.Name) {
		return guardKey(slot, o.Name)
	}
	return nil
}

// guards returns the keys of the guards: one for each slot, but for that of the lock.
func (o Fenced) guards(h Hash) (keys [][]byte) {
	own := h.SlotOf(o.Name)
	for _, slot := range h.SlotsOf(o.inner()) {
		if slot != own {
			keys = append(keys, guardKey(slot, o.Name))
		}
	}
	return keys
}

func guardKey(slot uint16, name []byte) []byte { return AttachedKey(slot, GuardKind, name) }

// SlotsOf returns the slots of an operation, each once, in ascending order.
func (h Hash) SlotsOf(o Routed) []uint16 {
	slots := make([]uint16, o.NumSlots())
	for i := range slots {
		slots[i] = h.SlotAt(o, i)
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}

func (o Fenced) Check(l Limits) *Error {
	if txn, ok := o.Op.(Txn); ok && txn.Spans() {
		return Invalid("operation", "is a transaction over several groups; put a held and an admit for each slot into it")
	}
	if _, ok := o.Op.(Keyful); !ok {
		return Invalid("operation", "%s has no keys", o.Op.Code())
	}
	if o.Since < 0 {
		return Invalid("since", "is %d; it is a time in ms since the Unix epoch", o.Since)
	}
	return cmp.Or(checkName(o.Name), checkToken(o.Token), Check(o.Op, l))
}

func (o Fenced) AppendTo(b []byte) []byte {
	return Append(appendInt(appendUint(appendBytes(b, o.Name), o.Token), o.Since), o.Op)
}

func (r *reader) fenced() Op {
	return Fenced{Name: r.bytes("name"), Token: r.uint("token"), Since: r.int("since"), Op: r.op(fencable)}
}

func (o Fenced) Apply(s State) Result {
	now, lock := s.Now(), s.SlotHash().SlotOf(o.Name)
	for _, slot := range s.SlotHash().SlotsOf(o.inner()) {
		if slot == lock {
			if res := (Held{o.Name, o.Token}).Read(s); res.Err != nil {
				return res
			}
			continue
		}
		switch newest := newestAdmitted(s, slot, o.Name); {
		case newest > o.Token:
			return Fail(fenced(o.Name))
		case newest < o.Token && (o.Since == 0 || now >= o.Since+admissionTime):
			return Result{Number: now, Err: &Error{Kind: KindNotAdmitted, Field: "since", Message: "make sure that the token holds the lock, and try again"}}
		}
	}
	for _, key := range o.guards(s.SlotHash()) {
		if err := admit(s, key, o.Token); err != nil {
			return Fail(err)
		}
	}
	s.Begin()
	return runAlone(s, o.Op)
}

// newestAdmitted returns the newest token of a lock that was admitted to a slot, 0 if there is no guard.
func newestAdmitted(v View, slot uint16, name []byte) uint64 {
	rec, found := v.Lookup(guardKey(slot, name))
	if !found || len(rec.Value) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(rec.Value)
}

// admit writes a guard, unless it was written lately.
func admit(s State, key []byte, token uint64) *Error {
	rec, _ := s.Lookup(key)
	if len(rec.Value) == 8 && binary.BigEndian.Uint64(rec.Value) == token && rec.Deadline-s.Now() > guardTime/2 {
		return nil
	}
	_, _, err := s.Store(key, Record{Value: binary.BigEndian.AppendUint64(nil, token), Deadline: s.Now() + guardTime, Protected: true})
	return err
}

func fenced(name []byte) *Error {
	return &Error{Kind: KindFenced, Field: "lock", Message: fmt.Sprintf("%.64q is no longer held with this token", name)}
}

// Admit writes the guard of a lock in a slot, for a transaction over several groups that also has [Held] for
// the lock. It fails with KindFenced if a newer token was admitted there.
type Admit struct {
	OnSlot uint16
	Name   []byte // of the lock
	Token  uint64
}

func (Admit) Code() Code               { return CodeAdmit }
func (Admit) NumSlots() int            { return 1 }
func (o Admit) Slot(int) uint16        { return o.OnSlot }
func (o Admit) KeyAt(Hash, int) []byte { return guardKey(o.OnSlot, o.Name) }
func (o Admit) Check(Limits) *Error    { return cmp.Or(checkName(o.Name), checkToken(o.Token)) }
func (o Admit) AppendTo(b []byte) []byte {
	return appendUint(appendBytes(appendUint(b, uint64(o.OnSlot)), o.Name), o.Token)
}

func (r *reader) admit() Op {
	return Admit{OnSlot: r.slot("slot"), Name: r.bytes("name"), Token: r.uint("token")}
}

func (o Admit) Apply(s State) Result {
	if newestAdmitted(s, o.OnSlot, o.Name) > o.Token {
		return Fail(fenced(o.Name))
	}
	if err := admit(s, guardKey(o.OnSlot, o.Name), o.Token); err != nil {
		return Fail(err)
	}
	return Result{Found: true}
}
