package op

import "slices"

// This file says which operations are a use of their keys, for the order of eviction. See docs/decisions/0117-order-of-use.md.

// IsUse reports whether a read uses the keys that it looks up. Scans and inspections do not.
func IsUse(o Op) bool {
	if trial, isTrial := o.(*Trial); isTrial {
		txn, isTxn := trial.Idler.(Txn)
		return !isTxn || slices.ContainsFunc(txn.Then, IsUse)
	}
	code := o.Code()
	return code == CodeGet || code == CodeGetRange || code == CodeMGet || code == CodeElements
}

// EachUse calls use with the keys that an applied operation has used, and may have left unchanged.
func (h Hash) EachUse(o Op, res *Result, use func(key []byte)) {
	switch o := o.(type) {
	case *Set, Set, Add, Expire:
		if res.Unmet {
			use(o.(Keyful).KeyAt(h, 0))
		}
	case Get, GetRange, Elements, Element:
		use(o.(Keyful).KeyAt(h, 0))
	case Fenced:
		h.EachUse(o.Op, res, use)
	case Prepare:
		h.eachUseOfParts(o.Ops, res.Results, use)
	case Txn:
		parts := o.Then
		if res.Unmet {
			parts = o.Else
		}
		h.eachUseOfParts(parts, res.Results, use)
	case Series:
		for i := range res.Results {
			if _, writes := o.Ops[i].(Write); writes { // only the Redis front knows whether a read is a use
				h.EachUse(o.Ops[i], &res.Results[i], use)
			}
		}
	}
}

func (h Hash) eachUseOfParts(parts []Op, results []Result, use func(key []byte)) {
	for i := range min(len(parts), len(results)) {
		h.EachUse(parts[i], &results[i], use)
	}
}

// EvictsBeyondSize reports whether a write may evict far more bytes than it has.
func EvictsBeyondSize(o Op) bool {
	code := o.Code()
	return code == CodeConfigure || code == CodeEvict || code == CodeEvictOwn || code == CodeStaged
}
