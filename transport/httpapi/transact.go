package httpapi

import (
	"bytes"
	"slices"

	"github.com/ringraft/ringraft/op"
)

// changeAll executes a transaction. If the request has an idempotency key, it is applied once.
func (c *call) changeAll(txn op.Txn) op.Result {
	if c.once == nil || len(txn.Else) > 0 || c.server.cfg.Cluster.InOneGroup(txn) {
		return c.change(txn)
	}
	slot := txn.Slot(0)
	done := c.keepWithin(&txn)
	res := c.commit(txn)
	if res.Err != nil {
		return c.keptIfFenced(slot, res)
	}
	return done(res)
}

// keepWithin makes sure that a transaction over several groups is applied once. It adds the
// answer's record to the transaction, in the slot of the first key. The results are not known when
// the transaction commits, so this record says only that it was done. Then done stores the results
// with another write, and returns the result of the call.
func (c *call) keepWithin(txn *op.Txn) (done func(op.Result) op.Result) {
	slot, key, pending := txn.Slot(0), c.once.answerKey(txn.Slot(0)), op.Kept(c.once.mark[:], op.Result{})
	ops := len(txn.Then)
	txn.Compares = append(txn.Compares, op.Compare{Key: key, Cond: op.Cond{Kind: op.CondAbsent}})
	txn.Then = append(txn.Then, op.Set{Key: key, Value: pending, TTL: c.once.ttl, Rationed: true})
	return func(res op.Result) op.Result {
		if res.Unmet {
			if kept, ok := c.keptInTime(slot); ok {
				return kept
			}
			res.Items = slices.DeleteFunc(res.Items, func(it op.Item) bool { return bytes.Equal(it.Key, key) })
			return res
		}
		if len(res.Results) > ops { // else they were lost on the way
			res.Results = res.Results[:ops]
			// If they have too much, or this fails, a repeat tells that it was done, without them.
			if kept := op.Kept(c.once.mark[:], op.Result{Results: res.Results}); len(kept) <= op.MaxKept {
				c.do(op.Set{
					Key: key, Value: kept, KeepTTL: true, Rationed: true, Cond: op.Cond{Kind: op.CondValue, Value: pending},
				})
			}
		}
		return res
	}
}

// keptTries is how often a repeat looks for results that the first request is about to
// keep, with pauses between.
const keptTries = 6

// keptInTime returns the answer to an earlier request, with its results if they come soon.
func (c *call) keptInTime(slot uint16) (res op.Result, ok bool) {
	for try := range keptTries {
		res, ok = c.kept(slot)
		if !ok || res.Err != nil || len(res.Results) > 0 || c.server.cfg.Cluster.Pause(c.ctx, try) != nil {
			break
		}
	}
	return res, ok
}
