package client

import (
	"context"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/client/cacheaside"
)

// Near caches values in this process, and watches the cluster for changes. So most reads send no request. Make it with
// [Client.Near], share it, and close it.
//
// It shows the writes of its own Client at once. Other writes count when their news arrives, so a read may miss the latest ones: see
// [NearAge]. If changes may have been missed, all values are read again.
type Near struct {
	client *Client
	cache  *cacheaside.Near
}

const (
	// DefaultNearAge and DefaultNearBytes are the limits of a [Near] that sets none.
	DefaultNearAge   = cacheaside.DefaultNearAge
	DefaultNearBytes = cacheaside.DefaultNearBytes
	// MinNearAge is the lowest value of [NearAge]. A near cache contacts each group five times per NearAge.
	MinNearAge = cacheaside.MinNearAge
)

// NearOption is an option of [Client.Near].
type NearOption func(*nearOptions)

type nearOptions struct{ limits cacheaside.NearConfig }

// NearAge limits how stale a value may be. Changes usually arrive within milliseconds. The limit matters when the
// process is cut off from the cluster.
func NearAge(d time.Duration) NearOption { return func(o *nearOptions) { o.limits.MaxAge = d } }

// NearBytes is how much memory the values may take. A value that needs more than 1/64 of it is not kept.
func NearBytes(n int) NearOption { return func(o *nearOptions) { o.limits.Bytes = n } }

// NearPrefix keeps and watches only the keys with a prefix. Others are read from the cluster each time.
func NearPrefix(prefix string) NearOption { return func(o *nearOptions) { o.limits.Prefix = prefix } }

// Near returns a cache in this process. It waits until it watches all groups, or until ctx ends. The user must have
// the right to read all keys, or all with the [NearPrefix].
func (c *Client) Near(ctx context.Context, opts ...NearOption) (*Near, error) {
	o := nearOptions{cacheaside.NearConfig{MaxAge: DefaultNearAge, Bytes: DefaultNearBytes}}
	for _, opt := range opts {
		opt(&o)
	}
	if err := c.aside.CheckNear(ctx, o.limits); err != nil {
		return nil, err
	}
	n := &Near{client: c, cache: c.sender.StartNear(o.limits)}
	select {
	case <-n.cache.Ready():
		return n, nil
	case <-ctx.Done():
		n.Close()
		return nil, fmt.Errorf("%w: no group tells of its changes: %w", ErrUnavailable, ctx.Err())
	}
}

// Close frees the values. Later reads ask the cluster each time.
func (n *Near) Close() { n.cache.Close() }

// Bytes returns how much memory the values take.
func (n *Near) Bytes() (sum int) { return n.cache.Size() }

// Get returns the value of a key, from this process if it can. If the key does not exist, the error is ErrNotFound. All callers share the bytes: do
// not change them.
func (n *Near) Get(ctx context.Context, key string) (Value, error) {
	e, kept := n.cache.Find(key)
	var err error
	if !kept {
		e, err = n.cache.Read(ctx, key)
	}
	if err == nil && !e.Found {
		err = ErrNotFound
	}
	return valueOf(e), err
}

func valueOf(e cacheaside.Entry) Value { return Value{Bytes: e.Bytes, Version: e.Version, TTL: e.TTL} }
