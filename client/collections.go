package client

import (
	"context"
	"math/rand/v2"
	"strconv"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

// Command runs a Redis command on one hash, list, set, sorted set or stream, such as "hset" or "lrange", or on the
// bits of a string, such as "bitcount" or "pfadd": see docs/redis.md. The answer depends on the command: Number is a
// count, Value.Bytes a single element, and List several. For nested lists, see [Answer.Nested]. A command that reads
// takes the client's default level.
//
// Errors are ErrRefused if the arguments are wrong, or if the key has another type.
func (c *Client) Command(ctx context.Context, name, key string, args ...string) (Answer, error) {
	return c.Do(ctx, CommandOp(name, key, args...))
}

// Do runs a single operation. With conditions and [WithTTL] it is a transaction: the condition is on the key, fails
// with a [ConditionError], and the time to live is set after the operation. [Emits] adds an event. A read takes the
// client's default level.
func (c *Client) Do(ctx context.Context, o Op, opts ...WriteOption) (Answer, error) {
	w, invalid := newWriteOptions(withTTL|emits|showValue|conditions, opts)
	if invalid != nil {
		return Answer{}, invalid
	}
	if w.given == 0 {
		return c.doOp(ctx, o, c.cfg.Read)
	}
	txn := Txn{Then: []Op{o}}
	if w.has(conditions) {
		txn.If = []Compare{{cond: op.Compare{Key: []byte(o.key), Cond: w.cond}}}
	}
	if w.has(withTTL) {
		txn.Then = append(txn.Then, Op{op: op.Expire{Key: []byte(o.key), TTL: w.ttl}})
	}
	if w.has(emits) {
		txn.Then = append(txn.Then, EmitOp(w.outbox, o.key, w.event))
	}
	res, err := c.Txn(ctx, txn)
	switch {
	case err != nil:
		return Answer{}, err
	case !res.Met:
		was := res.Standing[0]
		return Answer{}, &ConditionError{Key: o.key, Found: was.Existed, Version: was.Value.Version, TTL: was.Value.TTL, Value: was.Value.Bytes}
	}
	a := res.Results[0]
	if w.has(withTTL) && res.Results[1].Found {
		a.Value.Version = res.Results[1].Value.Version
	}
	return a, nil
}

// doOp does a read or a write. level is that of a read.
func (c *Client) doOp(ctx context.Context, o Op, level Level) (Answer, error) {
	switch {
	case o.err != nil:
		return Answer{}, o.err
	case o.op == nil:
		return Answer{}, op.Invalid("operation", "is empty; use SetOp and its like")
	case !op.Has(o.op, op.ReadOnly):
		res, err := c.write(ctx, o)
		return newAnswer(res), err
	}
	res, err := c.do(ctx, o.op, level)
	return newAnswer(res), err
}

// CommandOp is [Client.Command].
func CommandOp(name, key string, args ...string) Op {
	o, err := op.OnElements([]byte(key), name, bytesOf(args), rand.Uint64())
	return Op{op: o, key: key, err: err}
}

func bytesOf(texts []string) [][]byte {
	all := make([][]byte, len(texts))
	for i, text := range texts {
		all[i] = []byte(text)
	}
	return all
}

// Lines returns the answer of a [Client.Command] as text, with one line per element. found is false if there is no
// such element.
func (a Answer) Lines() (lines [][]byte, found bool) {
	switch a.shape {
	case collection.Done:
		return nil, true
	case collection.Number, collection.Place:
		return [][]byte{strconv.AppendInt(nil, a.Number, 10)}, a.Found || a.shape == collection.Number
	case collection.Value, collection.Score:
		return [][]byte{a.Value.Bytes}, a.Found
	case collection.Nested:
		for p, rest, ok := collection.NextPart(a.Value.Bytes); ok; p, rest, ok = collection.NextPart(rest) {
			switch p.Kind {
			case collection.PartText:
				lines = append(lines, p.Text)
			case collection.PartInteger:
				lines = append(lines, strconv.AppendInt(nil, p.Number, 10))
			}
		}
		return lines, a.Found
	case collection.Ranked:
		return append([][]byte{strconv.AppendInt(nil, a.Number, 10)}, a.List...), a.Found
	}
	return a.List, true
}

// Nested returns an answer with nested lists, such as the entries of "xrange". Each is a []any. Its elements are
// lists, too, or of the types []byte and int64, or nil. Names come before their values. Nested returns nil for other
// answers.
func (a Answer) Nested() []any {
	if a.shape != collection.Nested {
		return nil
	}
	all, _ := collection.Lists(a.Value.Bytes).([]any)
	return all
}
