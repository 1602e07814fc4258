package op

import (
	"cmp"
	"encoding/binary"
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
const MaxBurst = MaxLease * 1000

func (Take) Code() Code    { return CodeTake }
func (Take) NumSlots() int { return 1 }

func (o Take) KeyAt(h Hash, _ int) []byte { return AttachedKey(h.SlotOf(o.Name), LimitKind, o.Name) }

func (o Take) Check(Limits) *Error {
	switch {
	case o.Burst < 1 || o.Burst > MaxBurst:
		return Invalid("burst", "is %d; it must lie between 1 and %d", o.Burst, int64(MaxBurst))
	case o.Interval < 1 || o.Interval > MaxBurst/o.Burst:
		return Invalid("interval", "is %d µs; it must lie between 1 and %d, so that the limit is full again within 30 days", o.Interval, MaxBurst/o.Burst)
	case o.Units < 1 || o.Units > o.Burst:
		return Invalid("units", "is %d; it must lie between 1 and the burst, %d", o.Units, o.Burst)
	}
	return checkName(o.Name)
}

func (o Take) AppendTo(b []byte) []byte {
	return appendInt(appendInt(appendInt(appendBytes(b, o.Name), o.Units), o.Interval), o.Burst)
}

func (r *reader) takeUnits() Op {
	return Take{Name: r.bytes("name"), Units: r.int("units"), Interval: r.int("interval"), Burst: r.int("burst")}
}

// look returns when the limit is full again if the units are taken.
func (o Take) look(v View) (full int64, res Result) {
	now := v.Now() * 1000
	full = now
	if rec, found := v.Lookup(o.KeyAt(v.SlotHash(), 0)); found && len(rec.Value) == 8 {
		full = max(now, int64(binary.BigEndian.Uint64(rec.Value)))
	}
	latest, next := now+o.Interval*o.Burst, full+o.Interval*o.Units
	if next > latest {
		return full, Result{Unmet: true, Number: max(0, latest-full) / o.Interval, TTL: (next - latest + 999) / 1000}
	}
	return next, Result{Number: (latest - next) / o.Interval}
}

func (o Take) Apply(s State) Result {
	if err := o.Check(Limits{}); err != nil {
		return Fail(err)
	}
	full, res := o.look(s)
	if res.Unmet {
		return res
	}
	rec := Record{Value: words(uint64(full)), Deadline: cmp.Or((full+999)/1000, 1), Protected: true}
	return store(s, o.KeyAt(s.SlotHash(), 0), rec, res)
}

func (o Take) MayIdle() bool { return true }

func (o Take) Idle(v View) (Result, bool) {
	_, res := o.look(v)
	return res, res.Unmet
}
