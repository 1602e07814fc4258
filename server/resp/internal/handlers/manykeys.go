package handlers

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

// DEL and UNLINK, and the operations on many keys that other handlers share.

// Del is DEL and UNLINK. Up to op.MaxKeys keys are deleted at one instant: by one operation if they fit into that, and otherwise by a
// transaction.
func Del(c *Client, q command.Request, r *wire.Reply) error {
	cluster := c.server.cfg.Cluster
	if len(q.Args) > op.MaxKeys {
		return c.deleteInSteps(q, r)
	}
	removal := op.MDelete{Keys: q.Args}
	if cluster.InOneGroup(removal) && bytesOf(q.Args) <= op.MaxPayload {
		ctx, cancel := c.limited()
		defer cancel()
		res := c.do(ctx, removal)
		if res.Err == nil {
			r.Integer(res.Number)
			return nil
		}
		wasSplit := res.Err.Is(op.ErrRefused) && !cluster.InOneGroup(removal)
		if !wasSplit {
			return wire.ErrorOf(res.Err)
		}
	}
	return c.pipeline.Transact(r, func(t *command.Tx) error { return t.Execute(q, r) })
}

func bytesOf(keys [][]byte) (n int) {
	for _, key := range keys {
		n += len(key)
	}
	return n
}

// takeLong reports whether a command with these keys gets the time of a long one.
func takeLong(keys [][]byte) bool {
	return len(keys) > pipeline.LongElements || wire.IsLong(bytesOf(keys))
}

// deleteInSteps asks each group by itself. So it needs little memory, however many keys there are.
func (c *Client) deleteInSteps(q command.Request, r *wire.Reply) error {
	var deleted int64
	long := takeLong(q.Args)
	for keys := range slices.Chunk(q.Args, op.MaxTxnKeys) { // each part has its own time and memory
		ctx, cancel := c.session.Time.For(long)
		n, err := c.deleteAll(ctx, keys, c.session.Options)
		cancel()
		if err != nil {
			return err
		}
		deleted += n
	}
	r.Integer(deleted)
	return nil
}

// deleteAll removes keys, in one step per group, and returns how many existed.
func (c *Client) deleteAll(ctx context.Context, keys [][]byte, opts caller.Options) (n int64, err error) {
	remove := func(batch []op.Pair) op.Op { return op.MDelete{Keys: caller.Keys(batch)} }
	err = c.doMany(ctx, keys, opts, remove, 0, func(_ []int, res *op.Result) error {
		n += res.Number
		return nil
	})
	return n, err
}

// doMany executes an operation on many keys. At most that many groups work at the same time. 0
// means all. done gets the results as they arrive, with the positions of their keys. The result of
// doMany is the first error.
func (c *Client) doMany(ctx context.Context, keys [][]byte, opts caller.Options, newOp func([]op.Pair) op.Op, parallel int, done func(batch []int, res *op.Result) error) (err error) {
	pairs := make([]op.Pair, len(keys))
	for i, key := range keys {
		pairs[i].Key = key
	}
	c.server.cfg.Cluster.DoMany(ctx, caller.Many{Pairs: pairs, Op: newOp, Parallel: parallel, Options: opts, Done: func(batch []int, res *op.Result) bool {
		if tracked := c.pipeline.Tracked(); tracked != nil {
			asked := make([]op.Pair, len(batch))
			for i, at := range batch {
				asked[i] = pairs[at]
			}
			tracked.Note(newOp(asked), res)
		}
		switch {
		case res.Err.AnswerTooLarge():
			err = errNeedsExecutor
		case opts.Hold != nil && res.Err.Is(op.ErrOutOfMemory):
			err = errLacksMemory
		case res.Err != nil:
			err = wire.ErrorOf(res.Err)
		default:
			err = done(batch, res)
		}
		return err == nil
	}})
	return err
}
