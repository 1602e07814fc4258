package caller

import (
	"context"
	"errors"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// takeNumber takes a number in a session with the group. If there is none now, it pauses.
func (a *call) takeNumber(ctx context.Context) *op.Error {
	if err := a.admit(ctx); err != nil {
		return err
	}
	n, err := a.newNumber(ctx)
	switch {
	case errors.Is(err, errNoSession), errors.Is(err, op.ErrOutOfMemory) && op.Has(a.req.Op, op.MakesRoom):
		a.dropNumber()
		return nil
	case errors.Is(err, errSplit): // prepare finds the new group
		return nil
	case err != nil:
		return failure(err)
	case n.session == nil:
		a.reason = op.Unavailable("too many writes wait for an answer: %d for group %d", a.group.sessions.most*op.MaxUnacknowledged, a.group.id)
		a.pause(ctx)
		return a.ended(ctx)
	}
	a.use(n)
	return nil
}

// dropNumber sends the write without a number, at most once. Perhaps this write frees the memory
// that a session would need.
func (a *call) dropNumber() { a.numbered, a.repeatable = false, a.opts.Harmless != nil }

// use gives the write a number in a session with its group.
func (a *call) use(n number) {
	a.number, a.sessions = n, a.group.sessions
	a.req.Session, a.req.Sequence, a.req.Acknowledged = n.session.id, n.sequence, n.acknowledged
}

// newNumber returns a number in a session, which it may have to open. If there is no free number,
// it returns the zero one.
func (a *call) newNumber(ctx context.Context) (number, error) {
	sessions := a.group.sessions
	if n, ok := sessions.try(); ok {
		return n, nil
	}
	ctx, cancel := context.WithDeadline(ctx, a.end)
	defer cancel()
	n, err := sessions.take(ctx, func(ctx context.Context) (uint64, error) {
		return a.caller.openSession(ctx, a.table.cluster.Hash.SlotAt(a.req.Op.(op.Routed), 0), a.group.id)
	})
	a.now = time.Now()
	return n, err
}

// renumber gives the write another number, because its session has ended or has no room for another
// answer. If an earlier attempt may have been applied, the outcome stays unknown: with another
// number, the write could be applied twice.
func (a *call) renumber(refusal *op.Error) *op.Error {
	switch {
	case a.doubtful:
		return a.outcome(refusal)
	case refusal.Next() == op.AskWithoutSession:
		a.dropNumber()
	default:
		a.sessions.drop(a.number.session)
	}
	a.returnNumber()
	a.walk.named = a.node
	return nil
}

// returnNumber gives the number back. Normally nobody will ask for its answer again. If a late
// attempt arrives, its number is acknowledged, so nothing happens. Only a client with a ticket may
// ask later.
func (a *call) returnNumber() {
	switch {
	case a.number.session == nil:
	case a.doubtful && a.caller.inside == nil:
		a.number.session.abandon()
	default:
		a.number.session.acknowledge(a.number.sequence)
	}
	a.number, a.sessions = number{}, nil
	a.req.Session, a.req.Sequence, a.req.Acknowledged = 0, 0, 0
}

// openSession opens a session with the group that owns slot. On a node, the error is errNoSession
// if the group refuses. It is errSplit if the slot has moved to another group meanwhile.
func (c *Caller) openSession(ctx context.Context, slot uint16, group uint64) (id uint64, err error) {
	o := op.OpenSession{OnSlot: slot, TTL: c.cfg.SessionTTL.Milliseconds()}
	if c.inside != nil {
		o.Owner = op.OwnerNode
	}
	a := c.call(o, Options{})
	defer a.free()
	res := a.run(ctx)
	switch {
	case res.Err != nil && res.Index != 0 && c.inside != nil:
		return 0, errNoSession
	case res.Err != nil:
		return 0, res.Err
	case a.group.id != group:
		return 0, errSplit
	}
	return uint64(res.Number), nil
}

// EndSessions ends the caller's sessions, so that the cluster does not keep them in memory for
// another SessionTTL. Later writes open new sessions. A session stays open if one of its writes is
// not finished, or has an unknown outcome: its ticket can still be resolved.
func (c *Caller) EndSessions(ctx context.Context) error {
	var errs []error
	for slot, group := range c.table.Load().slots { // all but the first slot of a group have nothing to end
		for _, id := range group.sessions.retire() {
			if res := c.do(ctx, op.CloseSession{OnSlot: uint16(slot), Session: id}, Options{}); res.Err != nil {
				errs = append(errs, res.Err)
			}
		}
	}
	return errors.Join(errs...)
}
