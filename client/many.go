package client

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// Pair is a key and the value to store there.
type Pair struct {
	Key   string
	Value []byte
}

// Result is the result for one key of a call with many keys.
type Result struct {
	Key     string
	Value   Value // GetMany: the value; other calls: only its Version
	Existed bool  // GetMany: the key exists; other calls: it existed before
	Err     error // why the key has no outcome; an absent key is no error
}

// GetMany reads the keys, and returns a Result for each, in their order. It reads keys of one group at one instant, in
// batches of at most 1,000. The error joins the errors of the failed batches. Result.Err shows which keys failed. The
// results of all other keys are valid.
func (c *Client) GetMany(ctx context.Context, keys []string, opts ...ReadOption) ([]Result, error) {
	return c.onKeys(ctx, keys, c.readOptions(opts).level, func(keys [][]byte) op.Op { return op.MGet{Keys: keys} })
}

// DeleteMany removes the keys, and returns a Result for each, in their order. Each batch is atomic,
// the whole call is not. Errors are as in [Client.GetMany]. It takes IfAbsent, IfPresent and
// ShowValue.
func (c *Client) DeleteMany(ctx context.Context, keys []string, opts ...WriteOption) ([]Result, error) {
	o, invalid := newWriteOptions(ifAbsent|ifPresent|showValue, opts)
	if invalid != nil {
		return nil, invalid
	}
	results, err := c.onKeys(ctx, keys, Local, func(keys [][]byte) op.Op { return op.MDelete{Keys: keys, Cond: o.cond} })
	c.noteWrites(results)
	return results, err
}

func (c *Client) onKeys(ctx context.Context, keys []string, level Level, newOp func([][]byte) op.Op) ([]Result, error) {
	pairs := make([]op.Pair, len(keys))
	for i, key := range keys {
		pairs[i].Key = []byte(key)
	}
	return c.onPairs(ctx, pairs, level, func(batch []op.Pair) op.Op { return newOp(caller.Keys(batch)) })
}

// SetMany stores the pairs, and returns a Result for each, in their order. Errors are as in [Client.GetMany]. Pairs of
// one group are written in batches of at most 1,000 keys and 16 MiB. Each batch is atomic, the whole call is not. The
// options apply to all pairs: WithTTL, Protected, IfAbsent, IfPresent and ShowValue.
func (c *Client) SetMany(ctx context.Context, pairs []Pair, opts ...WriteOption) ([]Result, error) {
	o, invalid := newWriteOptions(withTTL|protected|ifAbsent|ifPresent|showValue, opts)
	if invalid != nil {
		return nil, invalid
	}
	all := make([]op.Pair, len(pairs))
	for i, p := range pairs {
		all[i] = op.Pair{Key: []byte(p.Key), Value: p.Value}
	}
	results, err := c.onPairs(ctx, all, Local, func(batch []op.Pair) op.Op {
		return op.MSet{Pairs: batch, TTL: o.ttl, Protect: o.has(protected), Cond: o.cond}
	})
	c.noteWrites(results)
	return results, err
}

func (c *Client) noteWrites(results []Result) {
	for i := range results {
		c.aside.Wrote(results[i].Key)
	}
}

// onPairs does an operation on many keys, and returns what became of each.
func (c *Client) onPairs(ctx context.Context, pairs []op.Pair, level Level, newOp func([]op.Pair) op.Op) ([]Result, error) {
	if err := level.check(); err != nil {
		return nil, err
	}
	results := make([]Result, len(pairs))
	failures := map[string]error{} // by text, so that a thousand empty keys are one error
	c.caller.DoMany(ctx, caller.Many{Pairs: pairs, Op: newOp, Options: c.options(level), Done: func(batch []int, res *op.Result) bool {
		err := batchError(batch, res)
		if err != nil {
			failures[err.Error()] = err
		}
		for n, i := range batch {
			if err == nil {
				results[i] = newResult(res.Items[n])
			}
			results[i].Key, results[i].Err = string(pairs[i].Key), err
		}
		return true
	}})
	return results, errors.Join(slices.Collect(maps.Values(failures))...)
}

// batchError returns why the keys of a batch have no outcome, or nil.
func batchError(batch []int, res *op.Result) error {
	switch {
	case res.Err != nil:
		return failure(res.Err)
	case res.Unmet:
		return unmet("", *res)
	case len(res.Items) != len(batch):
		return op.UnknownOutcome("the answer has %d items for %d keys", len(res.Items), len(batch))
	}
	return nil
}
