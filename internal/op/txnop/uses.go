package txnop

import (
	"slices"

	"github.com/ringraft/ringraft/internal/op"
)

// This file says which operations are a use of their keys, for the order of eviction. See docs/decisions/0117-order-of-use.md.

// IsUse reports whether a read uses the keys that it looks up. Scans and inspections do not.
func IsUse(o op.Op) bool {
	if trial, isTrial := o.(*op.Trial); isTrial {
		txn, isTxn := trial.Idler.(Txn)
		return !isTxn || slices.ContainsFunc(txn.Then, IsUse)
	}
	code := o.Code()
	return code == op.CodeGet || code == op.CodeGetRange || code == op.CodeMGet || code == op.CodeElements
}

// EachUse calls use with the keys that an applied operation has used, and may have left unchanged.
func EachUse(h op.Hash, o op.Op, res *op.Result, use func(key []byte)) {
	switch o := o.(type) {
	case *op.Set, op.Set, op.Add, op.Expire:
		if res.Unmet {
			use(o.(op.Keyful).KeyAt(h, 0))
		}
	case op.Get, op.GetRange, op.Elements, op.Element:
		use(o.(op.Keyful).KeyAt(h, 0))
	case Fenced:
		EachUse(h, o.Op, res, use)
	case Prepare:
		eachUseOfParts(h, o.Ops, res.Results, use)
	case Txn:
		parts := o.Then
		if res.Unmet {
			parts = o.Else
		}
		eachUseOfParts(h, parts, res.Results, use)
	case Series:
		for i := range res.Results {
			if _, writes := o.Ops[i].(op.Write); writes { // only the Redis front knows whether a read is a use
				EachUse(h, o.Ops[i], &res.Results[i], use)
			}
		}
	}
}

func eachUseOfParts(h op.Hash, parts []op.Op, results []op.Result, use func(key []byte)) {
	for i := range min(len(parts), len(results)) {
		EachUse(h, parts[i], &results[i], use)
	}
}

// EvictsBeyondSize reports whether a write may evict far more bytes than it has.
func EvictsBeyondSize(o op.Op) bool {
	code := o.Code()
	return code == op.CodeConfigure || code == op.CodeEvict || code == op.CodeEvictOwn || code == op.CodeStaged
}
