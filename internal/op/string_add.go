package op

import (
	"cmp"
	"math"
	"strconv"

	"github.com/ringraft/ringraft/internal/redis/number"
)

// Add adds Delta to the integer at Key, and keeps its time to live and protection. A key that does
// not exist counts as 0. Result: Number is the sum; Version; Found reports whether the key existed.
//
// If the sum is beyond Min or Max, also outside 64 bits, the result is Unmet, with the old value in
// Number. With Clamp, the nearer bound is stored instead. Add is refused if the value is not a
// canonical decimal integer, or if the sum leaves 64 bits and there is no bound.
type Add struct {
	Key   []byte
	Delta int64
	Min   *int64 // nil is none
	Max   *int64
	Clamp bool
	TTL   int64 // ms to live from the entry's time on; 0 keeps what there is
	Cond  Cond
}

func (Add) Code() Code               { return CodeAdd }
func (Add) NumSlots() int            { return 1 }
func (o Add) KeyAt(Hash, int) []byte { return o.Key }
func (o Add) ValueBytes() int        { return len(o.Cond.Value) }

func (o Add) Check(l Limits) *Error {
	if err := l.CheckKey(o.Key); err != nil {
		return err
	}
	switch {
	case o.Min != nil && o.Max != nil && *o.Min > *o.Max:
		return Invalid("min", "is %d, over max, %d", *o.Min, *o.Max)
	case o.Clamp && o.Min == nil && o.Max == nil:
		return Invalid("clamp", "needs a min or a max")
	}
	return cmp.Or(checkTTL(o.TTL), o.Cond.check(l))
}

func (o Add) AppendTo(b []byte) []byte {
	b = AppendInt(AppendBytes(b, o.Key), o.Delta)
	b = appendBound(appendBound(b, o.Min), o.Max)
	return o.Cond.AppendTo(AppendInt(AppendBool(b, o.Clamp), o.TTL))
}

func (r *Decoder) add() Op {
	return Add{
		Key: r.Bytes("key"), Delta: r.Int("delta"), Min: r.bound("min"), Max: r.bound("max"),
		Clamp: r.Bool("clamp"), TTL: r.Int("ttl"), Cond: r.cond(),
	}
}

func appendBound(b []byte, bound *int64) []byte {
	if bound == nil {
		return append(b, EncodedNil)
	}
	return AppendInt(b, *bound)
}

func (r *Decoder) bound(field string) *int64 {
	if r.Null() {
		return nil
	}
	return new(r.Int(field))
}

func (o Add) Apply(s State) Result { return o.apply(s) }

func (o Add) apply(s Records) Result {
	rec, found, res, ok := o.Cond.judge(s, o.Key)
	if !ok {
		return res
	}
	if rec.isCollection() { // the root of a string in pages is no integer, and neither is the string
		return Fail(ErrWrongType)
	}
	var n int64
	if found {
		n, ok = number.ParseInteger(rec.Value)
		if !ok || rec.Compressed {
			return Fail(&Error{Kind: KindConflict, Field: "value", Message: "is not an integer between -2^63 and 2^63-1 in canonical decimal form"})
		}
	}
	sum, within, fits := o.sum(n)
	if !fits {
		return Fail(&Error{Kind: KindConflict, Field: "delta", Message: "the sum would leave the range of a signed 64-bit integer"})
	}
	if !within && !o.Clamp {
		res = unmet(rec, found, s.Now(), o.Cond.Show)
		res.Number = n
		return res
	}
	rec.Value = strconv.AppendInt(nil, sum, 10)
	if rec.Lock || rec.Sticky && !rec.Protected {
		rec.Counter = s.Switches().SafeEviction
	}
	if o.TTL != 0 {
		rec.Deadline = afterTTL(o.TTL, s.Now())
	}
	version, _, err := s.Store(o.Key, rec)
	if err != nil {
		return Fail(err)
	}
	return Result{Number: sum, Version: version, Found: found}
}

// Passed returns the bound that the sum would be beyond, if that is what res, an unmet condition,
// tells. passed is false if Cond did not hold.
func (o Add) Passed(res Result) (bound int64, passed bool) {
	if o.Cond.Kind != CondNone && res.Number == 0 {
		return 0, false
	}
	bound, within, _ := o.sum(res.Number)
	return bound, !within
}

// sum returns the number nearest to n plus Delta that Min and Max allow, and whether
// it is that sum. It does not fit if it leaves 64 bits on a side without a bound.
func (o Add) sum(n int64) (sum int64, within, fits bool) {
	sum, within = n+o.Delta, true
	switch {
	case o.Delta > 0 && sum < n:
		sum, within, fits = math.MaxInt64, false, o.Max != nil
	case o.Delta < 0 && sum > n:
		sum, within, fits = math.MinInt64, false, o.Min != nil
	default:
		fits = true
	}
	bounded := sum
	if o.Min != nil {
		bounded = max(bounded, *o.Min)
	}
	if o.Max != nil {
		bounded = min(bounded, *o.Max)
	}
	return bounded, within && bounded == sum, fits
}
