package caller

import (
	"context"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// Fence is a lock under which operations are done. Once a newer holder has written to the same slot, they fail
// with op.ErrFenced, and do nothing. See txnop.Fenced.
type Fence struct {
	Name  []byte // of the lock
	Token uint64
	// Other is another lock under which the operations were to be done, too. nil is none. Such operations are refused.
	Other *Fence
}

func (f *Fence) checkSingle() *op.Error {
	if f.Other == nil {
		return nil
	}
	return op.Invalid("lock", "there are two, %.64q and %.64q; an operation can be done under one lock", f.Other.Name, f.Name)
}

// admissions is how often an operation looks whether the lock is held. Once is enough, unless it takes seconds.
const admissions = 4

// doFenced is doOne for an operation under a lock.
func (c *Caller) doFenced(ctx context.Context, o op.Op, opts Options) op.Result {
	fence := opts.Fence
	opts.Fence = nil
	switch {
	case fence.Other != nil:
		return op.Fail(fence.checkSingle())
	case !op.Has(o, op.InTxn) && !op.Has(o, op.Numbered):
		return op.Fail(errNotFenced(o))
	}
	fenced := txnop.Fenced{Name: fence.Name, Token: fence.Token, Op: o}
	for range admissions {
		res := c.doOne(ctx, fenced, opts) // the user must have the right to the lock, too
		if !res.Err.Is(op.ErrNotAdmitted) {
			return res
		}
		if held := c.do(ctx, lockop.Held{Name: fence.Name, Token: fence.Token}, opts.At(op.Linearizable)); held.Err != nil {
			return held
		}
		fenced.Since = res.Number
	}
	return op.Fail(op.Unavailable("it took too long to make sure that the lock is held"))
}

func errNotFenced(o op.Op) *op.Error {
	return op.Invalid("lock", "%s cannot be done under a lock", o.Code())
}

// doSpanningFenced executes a transaction over several groups under a lock. The lock is one of its keys, so nobody
// else gets it meanwhile.
func (c *Caller) doSpanningFenced(ctx context.Context, o txnop.Txn, opts Options) op.Result {
	fence := opts.Fence
	opts.Fence = nil
	wanted, own := len(o.Then), c.Map().SlotOf(fence.Name)
	then := append([]op.Op{lockop.Held{Name: fence.Name, Token: fence.Token}}, o.Then...)
	for _, slot := range lockop.SlotsOf(c.Map().Hash, o) {
		if slot != own {
			then = append(then, lockop.Admit{OnSlot: slot, Name: fence.Name, Token: fence.Token})
		}
	}
	if len(then) > op.MaxTxnKeys {
		return op.Fail(op.Invalid("then", "has %d operations; under a lock, the limit is %d with one more for each slot", wanted, op.MaxTxnKeys-1))
	}
	o.Then = then
	res := c.doSpanning(ctx, o, opts)
	if len(res.Results) > wanted {
		res.Results = res.Results[1 : 1+wanted]
	}
	return res
}
