package client

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ringraft/ringraft/client/cacheaside"
	"github.com/ringraft/ringraft/internal/op"
)

// A cluster below the feature level LoadLeases has no load leases. There, GetOrLoad takes a lock, which does not notice the delete of an
// absent key.

// loadLock returns the name of the lock of those who load a key. It is in the same slot, unless the key has strange braces.
func loadLock(key string) string {
	if strings.ContainsAny(key, "{}") {
		return key + "/load"
	}
	return "{" + key + "}/load"
}

// loadWithLock calls Load, unless another process does.
func (c *Client) loadWithLock(ctx context.Context, key string, l Loader) (Value, error) {
	for {
		lock, err := c.bare().Lock(ctx, loadLock(key), LockWait(0))
		if busy, ok := errors.AsType[*BusyError](err); ok {
			if v, err := c.Get(ctx, key); !errors.Is(err, ErrNotFound) {
				return v, err
			}
			// It is waited for, and may have failed.
			if _, err := c.holder(ctx, op.Holder{Name: []byte(busy.Name), Known: busy.Token, Wait: op.MaxWait}, Session); err != nil {
				return Value{}, err
			}
			continue
		}
		if err != nil {
			return Value{}, err
		}
		return c.loadUnder(ctx, lock, key, l)
	}
}

func (c *Client) loadUnder(ctx context.Context, lock *Lock, key string, l Loader) (v Value, err error) {
	loading, cancel := context.WithCancel(ctx)
	defer cancel()
	go lock.onLoss(loading, cancel)
	defer func() { _ = unlockAfter(ctx, lock) }() // else its lease ends
	began := time.Now()
	old, err := c.Get(ctx, key, At(Fresh))
	if err == nil && !l.isStale(old) || err != nil && !errors.Is(err, ErrNotFound) {
		return old, err // somebody was faster
	}
	if v.Bytes, err = l.Load(loading); err != nil {
		return Value{}, err
	}
	opts := []WriteOption{IfAbsent()}
	if time.Since(began) < old.TTL {
		opts[0] = IfVersion(old.Version)
	}
	if l.TTL > 0 {
		v.TTL = cacheaside.Lifetime(l.TTL, l.Stale)
		opts = append(opts, WithTTL(v.TTL))
	}
	if v.Version, err = c.Under(lock).Set(ctx, key, v.Bytes, opts...); errors.Is(err, ErrConditionNotMet) {
		return v, nil
	}
	return v, err
}
