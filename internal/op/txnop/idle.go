package txnop

import (
	"bytes"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

func (o Txn) MayIdle() bool {
	return (len(o.Compares) > 0 || o.onlyReads()) && len(o.Else) == 0 && !o.Spans() && ticketOf(o.Compares).Due == 0
}

func (o Txn) Idle(v op.View) (op.Result, bool) {
	_, unmet := o.choose(v)
	switch {
	case unmet:
		return o.unmet(v), true
	case o.onlyReads():
		return o.ReadKey(v), true
	}
	return op.Result{}, false
}

// onlyReads reports whether no operation of Then is a write.
func (o Txn) onlyReads() bool {
	return !slices.ContainsFunc(o.Then, func(part op.Op) bool { _, writes := part.(op.Write); return writes })
}

// ReadKey returns the result of a transaction that only reads.
func (o Txn) ReadKey(v op.View) op.Result {
	results, size := make([]op.Result, len(o.Then)), 0
	for i, part := range o.Then {
		res := part.(op.Read).Read(v)
		if size += res.Payload(); size > op.MaxPayload {
			return op.Fail(op.ErrAnswerTooLarge())
		}
		if res.Err != nil {
			return op.Fail(res.Err)
		}
		res.Value = bytes.Clone(res.Value) // whoever reads owns only the values of the outer result
		for i := range res.Items {
			res.Items[i].Value = bytes.Clone(res.Items[i].Value)
		}
		results[i] = res
	}
	return op.Result{Results: results}
}
