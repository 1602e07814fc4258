package client

import (
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/op"
)

// Reservation is something that is held for a while: a seat, or some of many. It ends by itself, unless it is
// confirmed. A reservation is a lock whose lease nobody renews, so it has no record of its own either.
type Reservation struct {
	Name  string
	Token uint64
}

// Reserve holds name for a while, if it is free. Otherwise the error is a [BusyError]. With [Units] it holds n of m, and
// with [LockOwner] it says for whom.
func (c *Client) Reserve(ctx context.Context, name string, hold time.Duration, opts ...LockOption) (Reservation, error) {
	g, err := c.Acquire(ctx, name, append(slices.Clip(opts), LockTTL(hold), LockWait(0))...)
	return Reservation{name, g.Token}, err
}

// ReserveAll holds all names for a while, or none.
func (c *Client) ReserveAll(ctx context.Context, names []string, hold time.Duration, opts ...LockOption) ([]Reservation, error) {
	grants, err := c.acquireAll(ctx, names, newLockOptions(append(slices.Clip(opts), LockTTL(hold), LockWait(0))))
	if err != nil {
		return nil, err
	}
	all := make([]Reservation, len(names))
	for i, name := range names {
		all[i] = Reservation{name, grants[i].Token}
	}
	return all, nil
}

// Confirm keeps reservations for good, and does the effects in the same step: all or nothing. If one of them has ended,
// the error is ErrFenced.
func (c *Client) Confirm(ctx context.Context, all []Reservation, effects ...Op) error {
	var txn op.Txn
	for _, r := range all {
		txn.Then = append(txn.Then, op.Held{Name: []byte(r.Name), Token: r.Token}, op.Renew{Name: []byte(r.Name), Token: r.Token, TTL: op.Forever})
	}
	done, err := operations("effects", effects)
	if err != nil {
		return err
	}
	txn.Then = append(txn.Then, done...)
	return c.change(ctx, txn)
}

// Cancel gives a reservation back, also one that was confirmed. If it has ended before, the error is ErrFenced.
func (c *Client) Cancel(ctx context.Context, r Reservation) error {
	return c.Release(ctx, r.Name, r.Token)
}
