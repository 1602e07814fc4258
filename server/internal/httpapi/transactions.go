package httpapi

import (
	"bytes"
	"net/http"
	"slices"

	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/internal/memory/commitmemory"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/text/document"
)

type outcomeDocument struct {
	Met      bool             `json:"met"`
	Results  []resultDocument `json:"results,omitempty"`
	Standing []itemDocument   `json:"standing,omitempty"`
}

type resultDocument struct {
	itemDocument
	Number *int64 `json:"number,omitempty"`
	ID     string `json:"id,omitempty"` // of an event
	document.ListField
}

func (c *call) transact(doc document.Transaction) (answer, *problem) {
	txn, err := doc.Txn()
	switch {
	case err != nil:
		return answer{}, unfit(err)
	case txn.NumSlots() == 0:
		return answer{}, invalid("then", "is empty, and so are if and else")
	}
	if p := c.reserveCommit(txn); p != nil {
		return answer{}, p
	}
	res := c.changeAll(txn)
	if res.Err != nil {
		return answer{}, failureOf("compares", "if", res.Err)
	}
	c.hold(3 * res.Payload()) // the values, and their JSON twice; it is done, so it is told in any case
	return jsonAnswer(http.StatusOK, newOutcome(c.hash(), txn, res)), nil
}

func (c *call) reserveCommit(txn txnop.Txn) *problem {
	long := c.isLongTransaction(len(c.body))
	if !long && !commitmemory.HasManyKeys(txn) {
		return nil
	}
	held, err := commitmemory.Reserve(c.client.account, txn, long, func() claim.Claim { return opcodec.ClaimOf(txn, c.reads.User) })
	if err != nil {
		return c.bodyProblem(err)
	}
	if !c.hold(held) {
		return c.errNoMemory()
	}
	c.client.account.Keep()
	return nil
}

func newOutcome(hash op.Hash, txn txnop.Txn, res op.Result) outcomeDocument {
	doc := outcomeDocument{Met: !res.Unmet}
	ran := txn.Then
	if res.Unmet {
		ran = txn.Else
	}
	for i, r := range res.Results {
		doc.Results = append(doc.Results, newResultDocument(hash, ran[i], r))
	}
	shows := document.Shows(txn)
	for _, it := range res.Items {
		doc.Standing = append(doc.Standing, newItemDocument(it, shows(string(it.Key))))
	}
	return doc
}

func newResultDocument(hash op.Hash, o op.Op, res op.Result) resultDocument {
	it := op.Item{Key: document.KeyOf(o), Found: res.Found, Version: res.Version, Value: res.Value, TTL: res.TTL}
	doc := resultDocument{itemDocument: newItemDocument(it, op.Has(o, op.ReadOnly))}
	switch {
	case op.Has(o, op.Elementary):
		elements, _ := res.Elements() // without an error: the transaction was done
		a := document.NewAnswer(elements, res.Version)
		doc.Found, doc.ValueField, doc.Number, doc.ListField = a.Found, a.ValueField, a.Number, a.ListField
	case op.Has(o, op.Counts):
		doc.Number = &res.Number
	case o.Code() == op.CodeEmit:
		doc.ID = outboxop.EventID(hash.SlotOf(o.(outboxop.Emit).Key), uint64(res.Number))
	}
	return doc
}

// changeAll executes a transaction. If the request has an idempotency key, it is applied once.
func (c *call) changeAll(txn txnop.Txn) op.Result {
	if c.once == nil || len(txn.Else) > 0 || c.server.cfg.Cluster.InOneGroup(txn) && !c.server.cfg.Cluster.Oversized(txn) {
		return c.change(txn)
	}
	slot := c.hash().SlotAt(txn, 0)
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
func (c *call) keepWithin(txn *txnop.Txn) (done func(op.Result) op.Result) {
	slot := c.hash().SlotAt(txn, 0)
	key := c.once.answerKey(slot)
	pending := txnop.Kept(c.once.mark[:], op.Result{})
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
			if kept := txnop.Kept(c.once.mark[:], op.Result{Results: res.Results}); len(kept) <= txnop.MaxKept {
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
		if !ok || res.Err != nil || len(res.Results) > 0 || c.server.cfg.Cluster.Pause(c.context(), try) != nil {
			break
		}
	}
	return res, ok
}
