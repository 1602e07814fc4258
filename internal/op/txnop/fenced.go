package txnop

import (
	"cmp"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
)

// Fenced does Op for the holder of a lock: it fails with KindFenced, and does nothing, once a newer holder
// has written to one of the same slots. The lock may be in another group.
//
// Each slot has a guard for the lock, a record with the newest token that was admitted there. For a token that
// was not admitted yet, Fenced does nothing and fails with KindNotAdmitted. The Number of the result is the
// group's time. The caller then makes sure that the token holds the lock, with [lockop.Held], and repeats Fenced
// with this number as Since. In the slot of the lock itself, the lock is looked at, and needs no guard.
//
// So in the log of each slot, the tokens of such writes never go down. See docs/decisions/0044-fencing.md.
type Fenced struct {
	Name  []byte // of the lock
	Token uint64
	Since int64 // the group's time before the caller saw that the token holds the lock; 0: it has not looked
	Op    op.Op // on keys of one group
}

func (Fenced) Code() op.Code      { return op.CodeFenced }
func (o Fenced) inner() op.Keyful { return o.Op.(op.Keyful) }

// NumSlots counts the keys of Op, and a guard for each of them. Guards in the same slot are the same, but to find that out for each one
// would take long.
func (o Fenced) NumSlots() int { return 2 * o.inner().NumSlots() }

// SlotIn puts a guard into the slot of its key, also if it needs no record.
func (o Fenced) SlotIn(h op.Hash, i int) uint16 { return h.SlotAt(o.inner(), i%o.inner().NumSlots()) }

// KeyAt returns the keys of Op, then those of the guards. The slot of the lock has none.
func (o Fenced) KeyAt(h op.Hash, i int) []byte {
	if i < o.inner().NumSlots() {
		return o.inner().KeyAt(h, i)
	}
	if slot := h.SlotAt(o.inner(), i%o.inner().NumSlots()); slot != h.SlotOf(o.Name) {
		return lockop.GuardKey(slot, o.Name)
	}
	return nil
}

// guards returns the keys of the guards: one for each slot, but for that of the lock.
func (o Fenced) guards(h op.Hash) (keys [][]byte) {
	own := h.SlotOf(o.Name)
	for _, slot := range lockop.SlotsOf(h, o.inner()) {
		if slot != own {
			keys = append(keys, lockop.GuardKey(slot, o.Name))
		}
	}
	return keys
}

func (o Fenced) Check(l op.Limits) *op.Error {
	if txn, ok := o.Op.(Txn); ok && txn.Spans() {
		return op.Invalid("operation", "is a transaction over several groups; put a held and an admit for each slot into it")
	}
	if _, ok := o.Op.(op.Keyful); !ok {
		return op.Invalid("operation", "%s has no keys", o.Op.Code())
	}
	if o.Since < 0 {
		return op.Invalid("since", "is %d; it is a time in ms since the Unix epoch", o.Since)
	}
	return cmp.Or(op.CheckName(o.Name), lockop.CheckToken(o.Token), op.Check(o.Op, l))
}

func (o Fenced) AppendTo(b []byte) []byte {
	return op.Append(op.AppendInt(op.AppendUint(op.AppendBytes(b, o.Name), o.Token), o.Since), o.Op)
}

func decodeFenced(r *op.Decoder) op.Op {
	return Fenced{Name: r.Bytes("name"), Token: r.Uint("token"), Since: r.Int("since"), Op: r.Op(lockop.Fencable)}
}

func (o Fenced) Apply(s op.State) op.Result {
	now, lock := s.Now(), s.SlotHash().SlotOf(o.Name)
	for _, slot := range lockop.SlotsOf(s.SlotHash(), o.inner()) {
		if slot == lock {
			if res := (lockop.Held{Name: o.Name, Token: o.Token}).Read(s); res.Err != nil {
				return res
			}
			continue
		}
		switch newest := lockop.NewestAdmitted(s, slot, o.Name); {
		case newest > o.Token:
			return op.Fail(lockop.FencedOut(o.Name))
		case newest < o.Token && (o.Since == 0 || now >= o.Since+lockop.AdmissionTime):
			return op.Result{Number: now, Err: &op.Error{Kind: op.KindNotAdmitted, Field: "since", Message: "make sure that the token holds the lock, and try again"}}
		}
	}
	for _, key := range o.guards(s.SlotHash()) {
		if err := lockop.AdmitToken(s, key, o.Token); err != nil {
			return op.Fail(err)
		}
	}
	s.Begin()
	return runAlone(s, o.Op)
}
