package lockop

import (
	"cmp"
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/op"
)

// Take takes units from a limit, which gets a new unit after each Interval, up to Burst of them. Result:
// Number is how many are left. If there are too few, nothing is taken, the result is Unmet, and TTL is
// after how many ms there are enough.
//
// This is the generic cell rate algorithm. The record has one number: the time at which the limit is
// full again, in µs. It ends then.
type Take struct {
	Name     []byte
	Units    int64
	Interval int64 // µs
	Burst    int64
}

// MaxBurst is the maximum time in which a limit becomes full, in µs: 30 days.
const MaxBurst = op.MaxLease * 1000

func (Take) Code() op.Code { return op.CodeTake }
func (Take) NumSlots() int { return 1 }

func (o Take) KeyAt(h op.Hash, _ int) []byte {
	return op.AttachedKey(h.SlotOf(o.Name), op.LimitKind, o.Name)
}

func (o Take) Check(op.Limits) *op.Error {
	switch {
	case o.Burst < 1 || o.Burst > MaxBurst:
		return op.Invalid("burst", "is %d; it must lie between 1 and %d", o.Burst, int64(MaxBurst))
	case o.Interval < 1 || o.Interval > MaxBurst/o.Burst:
		return op.Invalid("interval", "is %d µs; it must lie between 1 and %d, so that the limit is full again within 30 days", o.Interval, MaxBurst/o.Burst)
	case o.Units < 1 || o.Units > o.Burst:
		return op.Invalid("units", "is %d; it must lie between 1 and the burst, %d", o.Units, o.Burst)
	}
	return op.CheckName(o.Name)
}

func (o Take) AppendTo(b []byte) []byte {
	return op.AppendInt(op.AppendInt(op.AppendInt(op.AppendBytes(b, o.Name), o.Units), o.Interval), o.Burst)
}

func decodeTakeUnits(r *op.Decoder) op.Op {
	return Take{Name: r.Bytes("name"), Units: r.Int("units"), Interval: r.Int("interval"), Burst: r.Int("burst")}
}

// look returns when the limit is full again if the units are taken.
func (o Take) look(v op.View) (full int64, res op.Result) {
	now := v.Now() * 1000
	full = now
	if rec, found := v.Lookup(o.KeyAt(v.SlotHash(), 0)); found && len(rec.Value) == 8 {
		full = max(now, int64(binary.BigEndian.Uint64(rec.Value)))
	}
	latest, next := now+o.Interval*o.Burst, full+o.Interval*o.Units
	if next > latest {
		return full, op.Result{Unmet: true, Number: max(0, latest-full) / o.Interval, TTL: (next - latest + 999) / 1000}
	}
	return next, op.Result{Number: (latest - next) / o.Interval}
}

func (o Take) Apply(s op.State) op.Result {
	if err := o.Check(op.Limits{}); err != nil {
		return op.Fail(err)
	}
	full, res := o.look(s)
	if res.Unmet {
		return res
	}
	rec := op.Record{Value: op.Words(uint64(full)), Deadline: cmp.Or((full+999)/1000, 1), Protected: true}
	return op.StoreResult(s, o.KeyAt(s.SlotHash(), 0), rec, res)
}

func (o Take) MayIdle() bool { return true }

func (o Take) Idle(v op.View) (op.Result, bool) {
	_, res := o.look(v)
	return res, res.Unmet
}
