package client

import (
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// Reservation holds a seat, or units of a stock, for a limited time. It expires unless it is confirmed. It is a lock
// whose lease is not renewed, so it has no key.
type Reservation struct {
	Name  string
	Token uint64
}

// Reserve holds name for the duration hold. If name is not free, the error is a [BusyError]. hold is 10 ms to 30 days.
// Reserve takes [Units] and [LockOwner].
func (c *Client) Reserve(ctx context.Context, name string, hold time.Duration, opts ...LockOption) (Reservation, error) {
	g, err := c.Acquire(ctx, name, append(slices.Clip(opts), LockTTL(hold), LockWait(0))...)
	return Reservation{name, g.Token}, err
}

// ReserveAll is [Client.Reserve] for several names. It reserves all or none.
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

// Confirm makes reservations permanent, and applies the effects in the same transaction. If one of them has ended, the
// error is ErrFenced. A second Confirm applies the effects again.
func (c *Client) Confirm(ctx context.Context, all []Reservation, effects ...Op) error {
	var txn txnop.Txn
	for _, r := range all {
		txn.Then = append(txn.Then, lockop.Held{Name: []byte(r.Name), Token: r.Token}, lockop.Renew{Name: []byte(r.Name), Token: r.Token, TTL: lockop.Forever})
	}
	done, err := operations("effects", effects)
	if err != nil {
		return err
	}
	txn.Then = append(txn.Then, done...)
	return c.change(ctx, txn)
}

// Cancel releases a reservation, even a confirmed one. If it has already ended, the error is ErrFenced.
func (c *Client) Cancel(ctx context.Context, r Reservation) error {
	return c.Release(ctx, r.Name, r.Token)
}
