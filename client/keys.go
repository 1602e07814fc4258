package client

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// Value is the value of a key, with its version and time to live.
type Value struct {
	Bytes   []byte        // the caller's own; empty is a value
	Version uint64        // grows with every change of the key
	TTL     time.Duration // time left to live, in whole ms; 0: it does not expire
}

// Stat describes a key without its value.
type Stat struct {
	Size    int // of the value, in bytes
	Version uint64
	TTL     time.Duration // time left to live, in whole ms; 0: it does not expire
}

// Get returns the value of key. If key does not exist, the error is ErrNotFound.
func (c *Client) Get(ctx context.Context, key string, opts ...ReadOption) (Value, error) {
	res, err := found(c.do(ctx, op.Get{Key: []byte(key)}, c.readOptions(opts).level))
	return Value{Bytes: res.Value, Version: res.Version, TTL: duration(res.TTL)}, err
}

// Stat returns the size, version and time to live of key. If key does not exist, the error is
// ErrNotFound.
func (c *Client) Stat(ctx context.Context, key string, opts ...ReadOption) (Stat, error) {
	res, err := found(c.do(ctx, op.Stat{Key: []byte(key)}, c.readOptions(opts).level))
	return Stat{Size: int(res.Number), Version: res.Version, TTL: duration(res.TTL)}, err
}

// found makes it an error if the key does not exist.
func found(res op.Result, err error) (op.Result, error) {
	if err == nil && !res.Found {
		return op.Result{}, ErrNotFound
	}
	return res, err
}

// Exists reports whether key exists.
func (c *Client) Exists(ctx context.Context, key string, opts ...ReadOption) (bool, error) {
	res, err := c.do(ctx, op.Stat{Key: []byte(key)}, c.readOptions(opts).level)
	return res.Found, err
}

// TTL returns how long key still has to live, 0 if it does not expire. If key does not exist, the
// error is ErrNotFound.
func (c *Client) TTL(ctx context.Context, key string, opts ...ReadOption) (time.Duration, error) {
	s, err := c.Stat(ctx, key, opts...)
	return s.TTL, err
}

// Set stores value at key, and returns the new version of the key. It takes WithTTL, KeepTTL,
// Protected and conditions. Without WithTTL or KeepTTL, the key no longer expires.
func (c *Client) Set(ctx context.Context, key string, value []byte, opts ...WriteOption) (version uint64, err error) {
	res, err := c.write(ctx, SetOp(key, value, opts...))
	return res.Version, err
}

// Delete removes key, and reports whether it existed. It takes conditions.
func (c *Client) Delete(ctx context.Context, key string, opts ...WriteOption) (existed bool, err error) {
	res, err := c.write(ctx, DeleteOp(key, opts...))
	return res.Found, err
}

// Expire sets the time to live of key, which counts as in [WithTTL]. If key does not exist, the
// error is ErrNotFound. It takes conditions.
func (c *Client) Expire(ctx context.Context, key string, ttl time.Duration, opts ...WriteOption) error {
	_, err := found(c.write(ctx, ExpireOp(key, ttl, opts...)))
	return err
}

// Persist removes the time to live of key. If key does not exist, the error is ErrNotFound. It
// takes conditions.
func (c *Client) Persist(ctx context.Context, key string, opts ...WriteOption) error {
	_, err := found(c.write(ctx, PersistOp(key, opts...)))
	return err
}

// Add adds delta to the decimal integer at key, and returns the sum. A key that does not exist
// counts as 0. Add refuses a value that is not an integer, and a sum beyond 64 bits.
//
// A counter is an ordinary record: Add keeps its time to live and its protection, and a counter
// without protection may be evicted. Add takes AtLeast, AtMost, Clamped, WithTTL and conditions.
func (c *Client) Add(ctx context.Context, key string, delta int64, opts ...WriteOption) (sum int64, err error) {
	res, err := c.write(ctx, AddOp(key, delta, opts...))
	return res.Number, err
}

func (c *Client) write(ctx context.Context, o Op) (op.Result, error) {
	if o.err != nil {
		return op.Result{}, o.err
	}
	res, err := c.do(ctx, o.op, Local)
	if err == nil && res.Unmet {
		return op.Result{}, unmetBy(o.op, o.key, res)
	}
	return res, err
}

func duration(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
