package txnop

import "github.com/ringraft/ringraft/internal/op"

// Series does up to MaxKeys operations on keys of one group, one after the other, in one entry. Each counts
// for itself: if one fails, it changes nothing, and the others are still done. A read sees the writes
// before it.
//
// Result: Results has the result of each operation, in order. If their keys and values have more than
// SeriesAnswer bytes, the series ends early: operations without a result were not done. From the feature
// level Routine on, it also ends after an [op.Error.AnswerTooLarge], so that the sender can repeat that operation in its place.
type Series struct{ Ops []op.Op }

// SeriesAnswer is after how many bytes of results a series ends.
const SeriesAnswer = 32 << 10

func (Series) Code() op.Code              { return op.CodeSeries }
func (o Series) NumSlots() int            { return len(o.Ops) }
func (o Series) AppendTo(b []byte) []byte { return appendOps(b, o.Ops) }

func (o Series) KeyAt(h op.Hash, i int) []byte { return o.Ops[i].(op.Keyful).KeyAt(h, 0) }

func decodeSeries(r *op.Decoder) op.Op { return Series{Ops: r.SeriesOps()} }

func (o Series) Check(l op.Limits) *op.Error {
	if len(o.Ops) == 0 {
		return op.Invalid("operations", "there are none")
	}
	size, err := checkOps("operations", o.Ops, op.MaxKeys, l)
	if err == nil && size > op.MaxPayload {
		err = op.Invalid("operations", "have %d bytes of keys and values; the limit is %d", size, op.MaxPayload)
	}
	return err
}

func (o Series) Apply(s op.State) op.Result {
	results := make([]op.Result, 0, len(o.Ops))
	names := o.namesIn(s)
	if names != nil {
		results = append(results, op.Result{})
	}
	size := 0
	for len(results) < len(o.Ops) && size <= SeriesAnswer {
		done := len(results)
		s.Pause()
		s.Begin()
		if _, isElement := o.Ops[done].(op.Element); isElement && names == nil {
			results = op.ApplyBatch(s, o.Ops[done:], results, SeriesAnswer-size)
		}
		if len(results) > done {
			size += (&op.Result{Results: results[done:]}).Payload()
			continue
		}
		res := names.runNext(s, o.Ops[done])
		results = append(results, res)
		size += res.Payload()
		if res.Err != nil {
			size += len(res.Err.Message)
		}
		if res.Err.AnswerTooLarge() && s.Switches().Routine {
			break
		}
	}
	return op.Result{Results: results}
}
