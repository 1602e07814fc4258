package caller

import (
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// Ticket names a write whose outcome is unknown. Any caller of the cluster can ask for the outcome
// with it, in another process too.
type Ticket struct {
	Cluster   string
	Group     uint64
	Session   uint64
	Sequence  uint64
	Operation []byte // encoded
}

// Spanning returns the ticket's transaction, if that has keys of several groups.
func (t Ticket) Spanning() (txnop.Txn, bool) {
	o, err := opcodec.Decode(slices.Clone(t.Operation))
	if err != nil || !spans(o) || o.Check(Limits) != nil {
		return txnop.Txn{}, false
	}
	return o.(txnop.Txn), true
}

// Limits are the limits of operations that every cluster has. The cluster's own limit on values may
// be lower. Only the cluster checks that one.
var Limits = op.Limits{MaxValue: op.MaxValueLimit}

// Resolve finds out the outcome of a ticket's write. It returns the operation and its result. It
// sends the write again with the same number. If the write was applied before, the first answer
// comes back and nothing changes. If it never arrived, it is applied now. A transaction over
// several groups is not sent again: if it was aborted, the result is the error "unavailable".
func (c *Caller) Resolve(ctx context.Context, t Ticket, opts Options) (op.Op, op.Result) {
	if o, ok := t.Spanning(); ok && t.Cluster == c.Cluster() {
		return o, c.resolveSpanning(ctx, t, o, opts)
	}
	a, err := c.resolution(t, opts)
	if err != nil {
		return nil, op.Fail(err)
	}
	defer a.free()
	o, sessions := a.req.Op, a.sessions
	res := a.run(ctx)
	switch {
	case res.Err.Is(op.ErrRefused) && res.Err.Field == "sequence": // the answer is forgotten
		return o, op.Fail(newDoubt(t, res.Err))
	case res.Err.Is(op.ErrUnknownOutcome):
		return o, res
	}
	sessions.recover(t.Session, t.Sequence)
	return o, res
}

// resolution returns a call that repeats the ticket's write.
func (c *Caller) resolution(t Ticket, opts Options) (*call, *op.Error) {
	if t.Cluster != c.Cluster() {
		return nil, op.Invalid("ticket", "is of cluster %q; this one is %q", t.Cluster, c.Cluster())
	}
	o, err := opcodec.Decode(t.Operation)
	switch {
	case err != nil:
		return nil, op.Invalid("ticket", "has no valid operation: %v", err)
	case !op.Has(o, op.Numbered) || t.Session == 0 || t.Sequence == 0:
		return nil, op.Invalid("ticket", "has no write of a session")
	}
	limits := Limits
	limits.Hash = c.Map().Hash
	if err := o.Check(limits); err != nil {
		return nil, err
	}
	if err := c.forbids(o, &opts); err != nil {
		return nil, err
	}
	a := c.call(o, opts)
	a.doubtful = true
	a.req.Session, a.req.Sequence = t.Session, t.Sequence
	c.mu.Lock()
	a.sessions = c.sessionsLocked(t.Group)
	c.mu.Unlock()
	return a, nil
}

func (c *Caller) resolveSpanning(ctx context.Context, t Ticket, o txnop.Txn, opts Options) op.Result {
	ctx, cancel := c.limited(ctx, nil)
	defer cancel()
	switch c.decision(ctx, o.ID, txnop.Home(c.Map().Hash, o), time.Time{}, opts.Seen) {
	case op.Committed:
		c.seeAll(ctx, o, nil, opts)
		return op.Result{}
	case op.Aborted:
		return op.Fail(op.Unavailable("the transaction was aborted: nothing happened"))
	}
	return op.Fail(newDoubt(t, op.Unavailable("the transaction is not decided yet, or forgotten")))
}
