package client

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/ringraft/ringraft/op"
)

// Loader loads missing values. Use it with [Client.GetOrLoad].
type Loader struct {
	// Load returns the value, for example from a database. Its context ends when all callers have left, or when another process may load, too.
	Load func(ctx context.Context) ([]byte, error)
	// TTL is the time to live of the value. 0 is none. The value expires up to a tenth earlier, so that values that were
	// loaded together do not expire together.
	TTL time.Duration
	// Stale is how long after that the value may still be used, while somebody loads it again.
	Stale time.Duration
}

// GetOrLoad returns the value of a key. If there is none, one caller calls Load, and stores what it returns. The
// others wait for that, in all processes. If Load fails, the waiting callers in this process get the error, and other
// processes try themselves. Callers can share the bytes of the value: do not change them.
//
// If somebody changes the key while Load runs, that change stays. Then the loaded value is returned with the version 0.
func (c *Client) GetOrLoad(ctx context.Context, key string, l Loader) (Value, error) {
	v, err := c.Get(ctx, key)
	return c.loadUnless(ctx, key, l, v, err)
}

// GetOrLoad is [Client.GetOrLoad] for values that this process keeps.
func (n *Near) GetOrLoad(ctx context.Context, key string, l Loader) (Value, error) {
	v, err := n.Get(ctx, key)
	return n.client.loadUnless(ctx, key, l, v, err)
}

// loadUnless loads a value unless the present one, or the error of reading it, is the answer.
func (c *Client) loadUnless(ctx context.Context, key string, l Loader, v Value, err error) (Value, error) {
	switch {
	case err == nil && !l.isOld(v), err != nil && !errors.Is(err, ErrNotFound):
		return v, err
	case err == nil && c.loads.has(key):
		return v, nil
	}
	if invalid := l.check(); invalid != nil {
		return Value{}, invalid
	}
	return c.loads.await(ctx, key, math.MaxInt64, func(ctx context.Context) (Value, error) { return c.load(ctx, key, l) })
}

func (l *Loader) check() error {
	switch {
	case l.Load == nil:
		return op.Invalid("load", "is missing")
	case l.TTL < 0 || l.Stale < 0 || l.TTL == 0 && l.Stale > 0:
		return op.Invalid("ttl", "is %v, and stale %v; neither can be negative, and a value that lives for ever is never stale", l.TTL, l.Stale)
	}
	return nil
}

// isOld reports whether a value should be loaded again.
func (l *Loader) isOld(v Value) bool { return v.TTL > 0 && v.TTL <= l.Stale }

// loadLock returns the name of the lock of those who load a key. It is in the same slot, unless the key has strange braces.
func loadLock(key string) string {
	if strings.ContainsAny(key, "{}") {
		return key + "/load"
	}
	return "{" + key + "}/load"
}

// load calls Load, unless another process does.
func (c *Client) load(ctx context.Context, key string, l Loader) (Value, error) {
	for {
		lock, err := c.bare().Lock(ctx, loadLock(key), LockWait(0))
		if busy, ok := errors.AsType[*BusyError](err); ok {
			if v, err := c.Get(ctx, key); !errors.Is(err, ErrNotFound) {
				return v, err
			}
			// It is waited for, and may have failed.
			if _, err := c.holder(ctx, op.Holder{Name: []byte(busy.Name), Known: busy.Token, Wait: op.MaxWait}, Local); err != nil {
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
	if err == nil && !l.isOld(old) || err != nil && !errors.Is(err, ErrNotFound) {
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
		v.TTL = l.TTL - rand.N(l.TTL/10+1) + l.Stale
		opts = append(opts, WithTTL(v.TTL))
	}
	if v.Version, err = c.Under(lock).Set(ctx, key, v.Bytes, opts...); errors.Is(err, ErrConditionNotMet) {
		return v, nil
	}
	return v, err
}
