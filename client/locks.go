package client

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// LockAll takes several locks, all or none. If all are free, that is one step. Otherwise it waits for one after the
// other. All clients use the same order, so there is no deadlock. The result is in the order of names. See [UnlockAll].
func (c *Client) LockAll(ctx context.Context, names []string, opts ...LockOption) ([]*Lock, error) {
	o := newLockOptions(opts)
	grants, err := c.acquireAll(ctx, names, o)
	switch {
	case err == nil:
		locks := make([]*Lock, len(names))
		for i, name := range names {
			locks[i] = c.keep(name, grants[i], o.ttl)
		}
		return locks, nil
	case !errors.Is(err, ErrBusy) || o.wait <= 0:
		return nil, err
	}
	return c.lockInTurn(ctx, names, o.wait, opts)
}

// acquireAll takes all locks in one transaction, or none.
func (c *Client) acquireAll(ctx context.Context, names []string, o lockOptions) ([]Grant, error) {
	var txn txnop.Txn
	o.wait = 0
	seen := make(map[string]bool, len(names))
	for _, name := range names {
		if seen[name] {
			return nil, op.Invalid("names", "have %.64q twice", name)
		}
		seen[name] = true
		ask, err := o.acquire(name)
		if err != nil {
			return nil, err
		}
		txn.Then = append(txn.Then, ask)
	}
	sent := time.Now()
	res, err := c.do(ctx, txn, Local)
	if taken(err) {
		return nil, c.busyOne(ctx, names...)
	}
	if err != nil {
		return nil, err
	}
	grants := make([]Grant, len(names))
	for i := range names {
		if i >= len(res.Results) || res.Results[i].Version == 0 {
			return nil, op.UnknownOutcome("the tokens of the locks are lost; their leases end by themselves")
		}
		grants[i] = grant(res.Results[i].Version, sent, o.ttl)
	}
	return grants, nil
}

// taken reports whether a transaction has failed because a lock is busy. Other conflicts are mistakes of the caller, such as
// another number of units.
func taken(err error) bool {
	refused, ok := errors.AsType[*op.Error](err)
	return ok && refused.Is(op.ErrConflict) && refused.Field == "cond"
}

// busyOne says which of the locks is busy.
func (c *Client) busyOne(ctx context.Context, names ...string) error {
	for _, name := range names {
		if holder, failed := c.Holder(ctx, name); failed == nil && holder.Token != 0 {
			return &BusyError{Name: name, Owner: holder.Owner, Token: holder.Token, TTL: holder.TTL}
		}
	}
	return &BusyError{Name: names[0]} // it is free again, or nobody could tell the holder
}

// lockInTurn takes the locks in the order of their slots and names. No name comes twice. It waits for all of them together for the time wait.
func (c *Client) lockInTurn(ctx context.Context, names []string, wait time.Duration, opts []LockOption) ([]*Lock, error) {
	order := slices.SortedFunc(slices.Values(names), func(a, b string) int {
		return cmp.Or(cmp.Compare(c.slotHash().SlotOf([]byte(a)), c.slotHash().SlotOf([]byte(b))), cmp.Compare(a, b))
	})
	locks, begun := make([]*Lock, len(names)), time.Now()
	for _, name := range order {
		l, err := c.Lock(ctx, name, append(slices.Clip(opts), LockWait(wait-time.Since(begun)))...)
		if err != nil {
			return nil, errors.Join(err, unlockAfter(ctx, locks...))
		}
		locks[slices.Index(names, name)] = l
	}
	return locks, nil
}

// unlockAfter unlocks locks, even if ctx has ended.
func unlockAfter(ctx context.Context, locks ...*Lock) error {
	ctx = origin.With(ctx, nil) // within a node, the client may have left
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTime)
	defer cancel()
	return UnlockAll(ctx, locks)
}

// UnlockAll unlocks all locks that are not nil.
func UnlockAll(ctx context.Context, locks []*Lock) error {
	var all []error
	for _, l := range locks {
		if l != nil {
			all = append(all, l.Unlock(ctx))
		}
	}
	return errors.Join(all...)
}

// LockFree takes the first n locks that are free, and skips those that are busy. It never waits, so it may return
// fewer than n. It can return locks together with an error. Unlock these, too.
func (c *Client) LockFree(ctx context.Context, names []string, n int, opts ...LockOption) ([]*Lock, error) {
	var locks []*Lock
	for _, name := range names {
		if len(locks) >= n {
			break
		}
		l, err := c.Lock(ctx, name, append(slices.Clip(opts), LockWait(0))...)
		switch {
		case err == nil:
			locks = append(locks, l)
		case !errors.Is(err, ErrBusy):
			return locks, err
		}
	}
	return locks, nil
}

// Holder is a holder of a lock, or a waiter.
type Holder struct {
	Owner string
	Token uint64        // 0: nobody
	Holds bool          // otherwise it waits
	TTL   time.Duration // until its lease ends, if it does not renew it
}

// Holder returns who holds a lock: the first one, if there are several. The Token is 0 if nobody does.
func (c *Client) Holder(ctx context.Context, name string) (Holder, error) {
	return c.holder(ctx, lockop.Holder{Name: []byte(name)}, Fresh)
}

func (c *Client) holder(ctx context.Context, o lockop.Holder, level Level) (Holder, error) {
	res, err := c.do(ctx, o, level)
	return Holder{string(res.Value), res.Version, res.Found, duration(res.TTL)}, err
}

// Holders returns the holders of a lock, then its waiters in their order. It returns at most 1,000.
func (c *Client) Holders(ctx context.Context, name string) ([]Holder, error) {
	res, err := c.do(ctx, lockop.ShowLock{Name: []byte(name)}, Fresh)
	var all []Holder
	for _, it := range res.Items {
		all = append(all, Holder{string(it.Key), it.Version, it.Found, duration(it.TTL)})
	}
	return all, err
}

// NamedHolder is the holder of a lock.
type NamedHolder struct {
	Name string
	Holder
}

// Locks ranges over the locks whose names start with prefix, in no particular order. An error is the last element.
func (c *Client) Locks(ctx context.Context, prefix string) iter.Seq2[NamedHolder, error] {
	return func(yield func(NamedHolder, error) bool) {
		for it, err := range c.named(ctx, op.Scan{Prefix: []byte(prefix), Locks: lockop.Holders{}}) {
			if !yield(NamedHolder{string(it.Key), Holder{string(it.Value), it.Version, it.Found, duration(it.TTL)}}, err) {
				return
			}
		}
	}
}

// named ranges over the locks, queues or outboxes that a scan finds. An error is the last element.
func (c *Client) named(ctx context.Context, scan op.Scan) iter.Seq2[op.Item, error] {
	return func(yield func(op.Item, error) bool) {
		at, last := op.ScanCursor(0, nil), uint16(op.Slots-1)
		if !scan.Outboxes { // events are in the slots of their keys, even if the name of the outbox has a {tag}
			at, last, _ = c.caller.ScanRange(string(scan.Prefix), "") // only a cursor can be wrong
		}
		for scan.Last, scan.Limit, scan.Values = last, op.MaxKeys, true; len(at) > 0; {
			scan.Cursor = at
			res := c.caller.Scan(ctx, scan, c.options(Fresh))
			if res.Err != nil {
				yield(op.Item{}, failure(res.Err))
				return
			}
			for _, it := range res.Items {
				if !yield(it, nil) {
					return
				}
			}
			at = res.Next
		}
	}
}
