package resp

import (
	"context"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

func deleteKey(key []byte) op.Op { return op.Delete{Key: key} }
func statKey(key []byte) op.Op   { return op.Stat{Key: key} }

// planEach is for commands that do one operation on each key, and answer how many keys there were.
func planEach(of func(key []byte) op.Op) func(query) (op.Op, render, error) {
	return func(q query) (op.Op, render, error) {
		if len(q.args) > 1 {
			return nil, nil, nil
		}
		return of(q.args[0]), renderFound, nil
	}
}

func stepsEach(of func(key []byte) op.Op) func(*attempt, query, *wire.Reply) error {
	return func(t *attempt, q query, r *wire.Reply) error {
		n := int64(0)
		for _, key := range q.args {
			if t.run(of(key)).Found {
				n++
			}
		}
		r.Integer(n)
		return nil
	}
}

func del(c *conn, q query, r *wire.Reply) error {
	ctx, cancel := c.limited()
	defer cancel()
	n, err := c.deleteAll(ctx, q.args)
	r.Integer(n)
	return err
}

// deleteAll removes keys, in one step per group, and returns how many existed.
func (c *conn) deleteAll(ctx context.Context, keys [][]byte) (n int64, err error) {
	remove := func(batch []op.Pair) op.Op { return op.MDelete{Keys: caller.Keys(batch)} }
	err = c.doMany(ctx, keys, remove, 0, func(_ []int, res *op.Result) error {
		n += res.Number
		return nil
	})
	return n, err
}

// doMany executes an operation on many keys. At most that many groups work at the same time. 0
// means all. done gets the results as they arrive, with the positions of their keys. The result of
// doMany is the first error.
func (c *conn) doMany(ctx context.Context, keys [][]byte, newOp func([]op.Pair) op.Op, parallel int, done func(batch []int, res *op.Result) error) (err error) {
	pairs := make([]op.Pair, len(keys))
	for i, key := range keys {
		pairs[i].Key = key
	}
	c.server.cfg.Cluster.DoMany(ctx, caller.Many{Pairs: pairs, Op: newOp, Parallel: parallel, Options: c.session, Done: func(batch []int, res *op.Result) bool {
		if res.Err != nil {
			err = wire.ErrorOf(res.Err)
		} else {
			c.sights.noteItems(res)
			err = done(batch, res)
		}
		return err == nil
	}})
	return err
}

func exists(c *conn, q query, r *wire.Reply) error {
	ctx, cancel := c.limited()
	defer cancel()
	n := int64(0)
	err := c.stats(ctx, q.args, func(_ []byte, res op.Result) {
		if res.Found {
			n++
		}
	})
	r.Integer(n)
	return err
}

// stats calls tell with what there is at each key, in their order.
func (c *conn) stats(ctx context.Context, keys [][]byte, tell func(key []byte, res op.Result)) error {
	const together = 128
	for chunk := range slices.Chunk(keys, together) {
		var asked sync.WaitGroup
		results := make([]op.Result, len(chunk))
		for i, key := range chunk {
			asked.Go(func() { results[i] = c.do(ctx, op.Stat{Key: key}) })
		}
		asked.Wait()
		for i, res := range results {
			if res.Err != nil {
				return wire.ErrorOf(res.Err)
			}
			tell(chunk[i], res)
		}
	}
	return nil
}

// partsTogether is how many parts of an MGET run at the same time. Each has up to op.MaxPayload
// bytes.
const partsTogether = 8

// itemCost is the memory of a result in bytes, without its key and value.
const itemCost = 80

func mget(c *conn, q query, r *wire.Reply) error {
	ctx, cancel := c.limited()
	defer cancel()
	memory := c.newPart()
	defer memory.Set(0)
	size := 0
	items := make([]*op.Item, len(q.args))
	get := func(batch []op.Pair) op.Op { return op.MGet{Keys: caller.Keys(batch)} }
	if err := c.doMany(ctx, q.args, get, partsTogether, func(batch []int, res *op.Result) error {
		if size += res.Payload(); size > c.server.cfg.MaxAnswer {
			return wire.ErrLongAnswer
		}
		memory.Set(size + len(q.args)*(wire.ArgCost+itemCost))
		for n, i := range batch {
			items[i] = &res.Items[n]
		}
		return nil
	}); err != nil {
		return err
	}
	r.Fits(size) // reserve the memory once, instead of in steps
	r.Array(len(items))
	for _, it := range items {
		r.Record(it.Value, it.Found)
		it.Value = nil // the answer has a copy
	}
	return nil
}

func stepsMGet(t *attempt, q query, r *wire.Reply) error {
	r.Array(len(q.args))
	for _, key := range q.args {
		rec, found := t.Lookup(key)
		r.Record(rec.Value, found && !rec.Tree)
	}
	return nil
}

func stepsMSet(t *attempt, q query, r *wire.Reply) error {
	if len(q.args)%2 != 0 {
		return wire.ErrArity(q.name)
	}
	for i := 0; q.name == "msetnx" && i < len(q.args); i += 2 {
		if _, found := t.Lookup(q.args[i]); found {
			r.Flag(false)
			return nil
		}
	}
	for i := 0; i < len(q.args); i += 2 {
		if err := t.put(q.args[i], op.Record{Value: q.args[i+1], Sticky: q.name == "msetnx"}); err != nil {
			return err
		}
	}
	if q.name == "msetnx" {
		r.Flag(true)
	} else {
		r.OK()
	}
	return nil
}
