package txnop

import (
	"bytes"
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/op"
)

// Hold keeps new transactions over several groups out of a group for TTL ms, so that a restore can end
// while none is open. 0 ends that. Result: Found reports whether an earlier Hold of the same backup still lasted; Number is
// how many keys transactions have locked. While a Hold of another backup lasts, the result is Unmet, and nothing changes.
type Hold struct {
	OnSlot uint16 // one of the group
	TTL    int64
	Backup uint64 // a random number
}

// MaxHold is the longest time of a Hold, in ms.
const MaxHold = 10_000

// holdKey is the key of a record that each group has, whatever slots it owns.
var holdKey = op.AttachedKey(0, op.TermKind, []byte("hold"))

func (Hold) Code() op.Code               { return op.CodeHold }
func (Hold) NumSlots() int               { return 1 }
func (o Hold) Slot(int) uint16           { return o.OnSlot }
func (o Hold) Check(op.Limits) *op.Error { return op.CheckMillis("ttl", o.TTL, 0, MaxHold) }
func (o Hold) AppendTo(b []byte) []byte {
	return op.AppendUint(op.AppendInt(op.AppendUint(b, uint64(o.OnSlot)), o.TTL), o.Backup)
}
func decodeHold(r *op.Decoder) op.Op {
	return Hold{OnSlot: r.Slot("slot"), TTL: r.Int("ttl"), Backup: r.Uint("backup")}
}

func (o Hold) Apply(s op.State) op.Result {
	backup := binary.BigEndian.AppendUint64(nil, o.Backup)
	last, held := s.Lookup(holdKey)
	if held && !bytes.Equal(last.Value, backup) {
		return op.Result{Unmet: true}
	}
	res := op.Result{Found: held, Number: int64(s.NumLocked())}
	if o.TTL == 0 {
		s.Remove(holdKey)
		return res
	}
	_, _, res.Err = s.Store(holdKey, op.Record{Value: backup, Deadline: s.Now() + o.TTL, Protected: true})
	return res
}

// heldBack reports whether new transactions over several groups are kept out.
func heldBack(v op.View) bool {
	_, held := v.Lookup(holdKey)
	return held
}
