package lockop

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

const (
	// AdmissionTime is how long after Since a token can be admitted, in ms.
	AdmissionTime = 5000
	// guardTime is how long a guard lasts after it was last used, in ms. It must not be less than
	// admissionTime.
	guardTime = 60_000
)

func Fencable(s *op.Spec) bool {
	return s.Traits&(op.InTxn|op.Numbered) != 0 && s.Code != op.CodeFenced
}

func GuardKey(slot uint16, name []byte) []byte { return op.AttachedKey(slot, op.GuardKind, name) }

// SlotsOf returns the slots of an operation, each once, in ascending order.
func SlotsOf(h op.Hash, o op.Routed) []uint16 {
	slots := make([]uint16, o.NumSlots())
	for i := range slots {
		slots[i] = h.SlotAt(o, i)
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}

// NewestAdmitted returns the newest token of a lock that was admitted to a slot, 0 if there is no guard.
func NewestAdmitted(v op.View, slot uint16, name []byte) uint64 {
	rec, found := v.Lookup(GuardKey(slot, name))
	if !found || len(rec.Value) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(rec.Value)
}

// AdmitToken writes a guard, unless it was written lately.
func AdmitToken(s op.State, key []byte, token uint64) *op.Error {
	rec, _ := s.Lookup(key)
	if len(rec.Value) == 8 && binary.BigEndian.Uint64(rec.Value) == token && rec.Deadline-s.Now() > guardTime/2 {
		return nil
	}
	_, _, err := s.Store(key, op.Record{Value: binary.BigEndian.AppendUint64(nil, token), Deadline: s.Now() + guardTime, Protected: true})
	return err
}

func FencedOut(name []byte) *op.Error {
	return &op.Error{Kind: op.KindFenced, Field: "lock", Message: fmt.Sprintf("%.64q is no longer held with this token", name)}
}

// Admit writes the guard of a lock in a slot, for a transaction over several groups that also has [Held] for
// the lock. It fails with KindFenced if a newer token was admitted there.
type Admit struct {
	OnSlot uint16
	Name   []byte // of the lock
	Token  uint64
}

func (Admit) Code() op.Code               { return op.CodeAdmit }
func (Admit) NumSlots() int               { return 1 }
func (o Admit) Slot(int) uint16           { return o.OnSlot }
func (o Admit) KeyAt(op.Hash, int) []byte { return GuardKey(o.OnSlot, o.Name) }
func (o Admit) Check(op.Limits) *op.Error { return cmp.Or(op.CheckName(o.Name), CheckToken(o.Token)) }
func (o Admit) AppendTo(b []byte) []byte {
	return op.AppendUint(op.AppendBytes(op.AppendUint(b, uint64(o.OnSlot)), o.Name), o.Token)
}

func decodeAdmit(r *op.Decoder) op.Op {
	return Admit{OnSlot: r.Slot("slot"), Name: r.Bytes("name"), Token: r.Uint("token")}
}

func (o Admit) Apply(s op.State) op.Result {
	if NewestAdmitted(s, o.OnSlot, o.Name) > o.Token {
		return op.Fail(FencedOut(o.Name))
	}
	if err := AdmitToken(s, GuardKey(o.OnSlot, o.Name), o.Token); err != nil {
		return op.Fail(err)
	}
	return op.Result{Found: true}
}
