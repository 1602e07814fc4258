package client

import (
	"context"
	"fmt"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/transport/caller"
)

// Txn is a transaction. If all compares in If hold, the operations in Then are done, otherwise
// those in Else: all of them, or none.
//
// A transaction whose keys are in several groups is refused if it has an Else. So give the keys of a transaction with
// Else the same {tag}. A transaction over several groups takes longer, and locks its keys meanwhile. If others keep
// the keys locked until ctx ends, it fails with ErrUnavailable. Keys with the same {tag} are in one group.
//
// Each list has at most 200,000 elements. All keys and values together have at most 96 MiB, or 16 MiB with Else.
// The results have at most 16 MiB. A key may occur once in If,
// and be written once in a list. Only commands on a collection may follow each other on one key.
type Txn struct {
	If   []Compare
	Then []Op
	Else []Op
}

// Compare is a condition on one key, for a transaction. Make it with [When].
type Compare struct {
	cond op.Compare
	err  *op.Error
}

// When returns a condition on key, from one of the If options. With ShowValue, the result has the
// value of the key if the compares do not hold and there is no Else.
func When(key string, condition ...WriteOption) Compare {
	o, err := newWriteOptions(showValue|conditions, condition)
	return Compare{op.Compare{Key: []byte(key), Cond: o.cond}, err}
}

// TxnResult is the result of a transaction.
type TxnResult struct {
	Met      bool     // all compares held, so Then was done; otherwise Else
	Results  []Answer // of the operations, in their order. nil if they were lost, which can happen over several groups
	Standing []Result // if Met is false and there is no Else: what the compared keys hold, in their order. Over several groups: the keys of one group where a compare did not hold
}

// Answer is the result of one operation.
type Answer struct {
	Found  bool     // the key existed: at the read, or before the write
	Value  Value    // a write sets only its Version
	Number int64    // the sum of an Add, or the size of a Stat
	List   [][]byte // of a Command; a missing element is nil

	shape collection.Shape // of a Command
}

// Txn applies the transaction atomically. It is not an error if the compares do not hold. If an operation fails, or
// the condition of an operation does not hold, the whole transaction fails, and nothing changes. That error matches
// ErrRefused, not ErrConditionNotMet.
func (c *Client) Txn(ctx context.Context, t Txn) (TxnResult, error) {
	o, err := t.op()
	if err != nil {
		return TxnResult{}, err
	}
	res, err := c.do(ctx, o, Local)
	if err != nil {
		return TxnResult{}, err
	}
	return newTxnResult(res), nil
}

func (t Txn) op() (txnop.Txn, error) {
	var o txnop.Txn
	for i, c := range t.If {
		if c.err != nil {
			return o, within(fmt.Sprintf("if[%d]", i), c.err)
		}
		o.Compares = append(o.Compares, c.cond)
	}
	var err error
	if o.Then, err = operations("then", t.Then); err != nil {
		return o, err
	}
	o.Else, err = operations("else", t.Else)
	return o, err
}

func operations(list string, ops []Op) ([]op.Op, error) {
	var all []op.Op
	for i, o := range ops {
		field := fmt.Sprintf("%s[%d]", list, i)
		switch {
		case o.err != nil:
			return nil, within(field, o.err)
		case o.op == nil:
			return nil, op.Invalid(field, "is empty; use SetOp and its like")
		}
		if err := o.op.Check(caller.Limits); err != nil {
			return nil, within(field, err)
		}
		all = append(all, o.op)
	}
	return all, nil
}

// within says in which part of a transaction an error is.
func within(part string, err *op.Error) *op.Error {
	inner := *err
	inner.Field = part + "." + err.Field
	return &inner
}

func newTxnResult(res op.Result) TxnResult {
	t := TxnResult{Met: !res.Unmet}
	for _, r := range res.Results {
		t.Results = append(t.Results, newAnswer(r))
	}
	for _, it := range res.Items {
		t.Standing = append(t.Standing, newResult(it))
	}
	return t
}

func newAnswer(res op.Result) Answer {
	elements, _ := res.Elements() // the error is that of the result
	return Answer{
		Found:  res.Found,
		Value:  Value{Bytes: res.Value, Version: res.Version, TTL: duration(res.TTL)},
		Number: res.Number,
		List:   elements.List,
		shape:  elements.Shape,
	}
}

func newResult(it op.Item) Result {
	return Result{
		Key: string(it.Key), Existed: it.Found,
		Value: Value{Bytes: it.Value, Version: it.Version, TTL: duration(it.TTL)},
	}
}
