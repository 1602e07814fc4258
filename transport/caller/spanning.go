package caller

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// A transaction over several groups has an id, not a number in a session. If its answer is lost,
// the id serves to ask for the outcome. See docs/decisions/0011-cross-group-transactions.md.

const (
	// decisionPatience is how long to wait for the decision about a transaction without an answer.
	// Without faults it takes less. After that, the transaction is aborted.
	decisionPatience = time.Second
	// abortLimit is how long after sending a transaction it can be aborted. Later it may have been
	// committed and forgotten.
	abortLimit = op.TxnLateness / 2 * time.Millisecond
)

// spans reports whether o is a transaction that may have keys of several groups.
func spans(o op.Op) bool {
	t, ok := o.(txnop.Txn)
	return ok && t.Spans()
}

func withNewID(o txnop.Txn) txnop.Txn {
	o.ID = make([]byte, op.TxnIDSize)
	_, _ = rand.Read(o.ID) // never fails
	return o
}

// doSpanning executes a transaction over several groups. Each attempt has a new id. There is
// another attempt only if the last one was aborted.
func (c *Caller) doSpanning(ctx context.Context, o txnop.Txn, opts Options) op.Result {
	if len(o.Else) > 0 {
		return op.Fail(op.Invalid("else", "cannot be part of a transaction whose keys belong to several groups; give them the same {tag}"))
	}
	ctx, cancel := c.limited(ctx, o)
	defer cancel()
	for try := 0; ; try++ {
		a := c.call(withNewID(o), opts)
		res := a.run(ctx)
		sent, sentAt := a.req.Op.(txnop.Txn), a.sent
		a.free()
		switch {
		case res.Err == nil:
			c.seeAll(ctx, sent, res.Detail, opts)
			return res
		case res.Err.NoMajority() && c.inside == nil && !opts.Once: // the coordinator may be cut off
			if err := c.probeGroups(ctx, o); err != nil {
				return op.Fail(err)
			}
			if err := c.Pause(ctx, try); err != nil {
				return res
			}
			continue
		case !res.Err.Is(op.ErrUnknownOutcome):
			return res
		}
		switch c.decision(ctx, sent.ID, txnop.Home(c.Map().Hash, sent), sentAt, opts.Seen) {
		case op.Committed:
			c.seeAll(ctx, sent, nil, opts)
			return op.Result{}
		case op.Undecided:
			if c.inside == nil { // on a node, nobody could use a ticket
				res.Err = newDoubt(c.spanningTicket(sent), res.Err)
			}
			return res
		}
		if opts.Once {
			return op.Fail(op.Unavailable("the transaction was aborted"))
		}
	}
}

func (c *Caller) spanningTicket(o txnop.Txn) Ticket {
	return Ticket{Cluster: c.Cluster(), Group: c.table.Load().slots[txnop.Home(c.Map().Hash, o)].id, Operation: op.Append(nil, o)}
}

// decision asks for the decision about a transaction. If there is none after a while, it aborts the
// transaction, unless that was sent too long ago. The result is undecided only if ctx ends. seen may be nil. It gets
// an index of the home group that shows the decision, even if seeAll fails afterwards.
func (c *Caller) decision(ctx context.Context, id []byte, home uint16, sent time.Time, seen *Seen) op.Outcome {
	begun := time.Now()
	for try := 0; ctx.Err() == nil && c.ctx.Err() == nil; try++ {
		res := c.do(ctx, txnop.GetTxn{ID: id, Home: home}, Options{Level: op.Linearizable, Seen: seen})
		if res.Err == nil && res.Number == int64(op.Undecided) && time.Since(begun) >= decisionPatience {
			res = c.abort(ctx, id, home, abortLimit-age(sent), seen)
		}
		if res.Err == nil && res.Number != int64(op.Undecided) {
			return op.Outcome(res.Number)
		}
		_ = c.Pause(ctx, try) // the loop asks ctx
	}
	return op.Undecided
}

// abort aborts a transaction, unless there is a decision already. It gives up after within, because
// a late request would do harm.
func (c *Caller) abort(ctx context.Context, id []byte, home uint16, within time.Duration, seen *Seen) op.Result {
	if within <= 0 {
		return op.Result{Number: int64(op.Undecided)}
	}
	ctx, cancel := context.WithTimeout(origin.With(ctx, nil), within)
	defer cancel()
	return c.do(ctx, txnop.AbortTxn{ID: id, Home: home}, Options{Seen: seen})
}

// age returns how long ago at was. It takes the larger result of two clocks: the monotonic clock
// stops while a machine sleeps, and the wall clock can be set back.
func age(at time.Time) time.Duration {
	now := time.Now()
	return max(now.Sub(at), now.Round(0).Sub(at.Round(0)))
}

// seeAll makes later reads at level Session see a committed transaction. It notes the index at
// which each group shows it. If the answer does not have the index of a group, seeAll reads from
// that group, which waits until the transaction is finished there.
func (c *Caller) seeAll(ctx context.Context, o txnop.Txn, answer []byte, opts Options) {
	if opts.Seen == nil {
		return
	}
	var shown []op.GroupIndex
	seen := map[uint64]bool{}
	if len(answer) > 0 && op.DecodeDetail(answer, &shown) == nil {
		for _, at := range shown {
			seen[at.Group] = true
			opts.Seen.Note(at.Group, at.Index)
		}
	}
	for _, part := range o.Then {
		group := c.table.Load().slots[c.Map().Hash.SlotAt(part.(op.Routed), 0)].id
		if _, writes := part.(op.Write); !writes || seen[group] {
			continue
		}
		seen[group] = true
		// This notes the index. If it fails, the transaction is committed all the same.
		c.do(ctx, op.Stat{Key: c.Map().Hash.Keys(part)[0]}, Options{Level: op.Linearizable, Seen: opts.Seen})
	}
}
