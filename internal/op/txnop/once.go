package txnop

import (
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// Once does a transaction on keys of one group, and keeps its answer at Key, in one
// entry. Done again while that is there, it does nothing. Result: as of a [Txn], or, done
// before, Found, with what was kept in Value: see [SplitKept]. An answer that tells of
// nothing done is not kept: an error, and compares that do not hold without an Else.
//
// It is for callers who have nothing but a name for what they do, such as HTTP's
// Idempotency-Key: the name makes the Key, and the Mark tells them whether what was done
// under it is what they ask for. Others have sessions.
type Once struct {
	Key  []byte // what stands there is protected
	Mark []byte // MarkSize bytes
	TTL  int64  // ms for which the answer is kept, from the entry's time on
	Txn  Txn    // without an ID
	// Rationed bounds the answer by MaxKept, and all answers of a group by their share, see
	// Record. Logs of before hold some that are not.
	Rationed bool
}

const (
	// MarkSize is the length of a mark, in bytes.
	MarkSize = 32
	// MaxKept bounds an encoded answer that is kept, in bytes: the answer to 256 writes has
	// room, a large value that was read has not. maxKeptBefore is for those not rationed.
	MaxKept       = 16 << 10
	maxKeptBefore = 1 << 20
)

func (o Once) Code() op.Code {
	if o.Rationed {
		return op.CodeOnceRationed
	}
	return op.CodeOnce
}

func (o Once) NumSlots() int { return 1 + o.Txn.NumSlots() }

func (o Once) KeyAt(h op.Hash, i int) []byte {
	if i == 0 {
		return o.Key
	}
	return o.Txn.KeyAt(h, i-1)
}

// Check refuses what the transaction may not be, a Key that is part of it, and an answer
// that is to be kept for ever.
func (o Once) Check(l op.Limits) *op.Error {
	if err := l.CheckKey(o.Key); err != nil {
		return err
	}
	switch {
	case len(o.Mark) != MarkSize:
		return op.Invalid("mark", "has %d bytes; it has %d", len(o.Mark), MarkSize)
	case o.TTL < 1 || o.TTL > op.MaxTTL:
		return op.Invalid("ttl", "is %d ms; it must lie between 1 and %d", o.TTL, int64(op.MaxTTL))
	case o.Txn.Spans():
		return op.Invalid("id", "does not belong to a transaction that is done once; all its keys are of one group")
	case slices.ContainsFunc(l.Hash.Keys(o.Txn), func(key []byte) bool { return string(key) == string(o.Key) }):
		return op.Invalid("key", "is part of the transaction")
	}
	return o.Txn.Check(l)
}

func (o Once) AppendTo(b []byte) []byte {
	b = op.AppendInt(op.AppendBytes(op.AppendBytes(b, o.Key), o.Mark), o.TTL)
	return appendOps(appendOps(appendCompares(b, o.Txn.Compares), o.Txn.Then), o.Txn.Else)
}

func decodeOnce(r *op.Decoder) op.Op {
	return Once{
		Key: r.Bytes("key"), Mark: r.Bytes("mark"), TTL: r.Int("ttl"),
		Txn: Txn{Compares: r.Compares(), Then: decodeOps(r, "then"), Else: decodeOps(r, "else")},
	}
}

func decodeOnceRationed(r *op.Decoder) op.Op {
	o := decodeOnce(r).(Once)
	o.Rationed = true
	return o
}

// Apply does the transaction unless it was done.
func (o Once) Apply(s op.State) op.Result {
	if rec, found := s.Lookup(o.Key); found {
		return op.Result{Found: true, Value: rec.Value, Version: rec.Version}
	}
	branch, unmet := o.Txn.choose(s)
	if unmet && len(o.Txn.Else) == 0 {
		return o.Txn.Apply(s)
	}
	kept, err := o.rehearse(s, branch)
	if err != nil {
		return op.Fail(err)
	}
	res := op.Result{Unmet: unmet, Results: make([]op.Result, len(branch))}
	op.Together(s, func() {
		for i, o := range branch {
			res.Results[i] = op.Run(s, o)
		}
		kept.Value = Kept(o.Mark, res)
		op.Run(s, kept)
	})
	return res
}

// rehearse returns the write that is to keep the branch's answer, or why it and the
// branch would fail. The answer's versions are not known yet: the rehearsal takes them
// for the longest there are.
func (o Once) rehearse(s op.State, branch []op.Op) (op.Set, *op.Error) {
	if err := op.WithinQuotas(s, branch); err != nil {
		return op.Set{}, err
	}
	results, err := op.Rehearse(op.NewTrialOverlay(s), branch)
	if err != nil {
		return op.Set{}, err
	}
	const versionBytes = 16 // with the zero fields in front of it, which could be left out
	size := len(Kept(o.Mark, op.Result{Unmet: true, Results: results})) + versionBytes*len(results)
	most := maxKeptBefore
	if o.Rationed {
		most = MaxKept
	}
	if size > most {
		return op.Set{}, op.Invalid("txn", "the answer would have up to %d bytes; one that is kept for repeats has %d at most: read large values in a request of their own", size, most)
	}
	kept := op.Set{Key: o.Key, Value: make([]byte, size), TTL: o.TTL, Protect: !o.Rationed, Rationed: o.Rationed}
	_, err = op.Rehearse(op.NewTrialOverlay(s), append(slices.Clip(branch), kept))
	return kept, err
}

// Kept returns what stands at the key of something done once: its mark, and its answer.
func Kept(mark []byte, answer op.Result) []byte {
	return answer.AppendTo(slices.Clone(mark))
}

// SplitKept returns the two parts of what [Kept] made.
func SplitKept(kept []byte) (mark []byte, answer op.Result, err error) {
	if len(kept) < MarkSize {
		return nil, op.Result{}, fmt.Errorf("kept: %d bytes are too few", len(kept))
	}
	answer, err = op.DecodeResult(kept[MarkSize:])
	return kept[:MarkSize], answer, err
}
