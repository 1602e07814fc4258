package client

import (
	"context"
	"iter"

	"github.com/ringraft/ringraft/client/cacheaside"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/hidden"
	"github.com/ringraft/ringraft/transport/caller"
)

// internals has what package direct needs of this one. That package documents the calls.
type internals struct{}

type door = hidden.Door[internals]

func (internals) Caller(c *Client) *caller.Caller          { return c.caller }
func (internals) CacheAside(c *Client) *cacheaside.Cluster { return c.aside }
func (internals) Op(o op.Op, err *op.Error) Op             { return Op{op: o, err: err} }
func (internals) Compare(c op.Compare) Compare             { return Compare{cond: c} }
func (internals) Shape(a Answer) collection.Shape          { return a.shape }

func (internals) Within(cluster *caller.Caller, seen *caller.Seen, user *access.User) *Client {
	return newClient(Config{}, cluster, seen, user)
}

func (internals) Counted(c *Client, gate caller.ReadGate) *Client {
	counted := *c
	counted.gate = gate
	return &counted
}

func (internals) Ask(ctx context.Context, c *Client, o op.Op, level Level) (op.Result, error) {
	return c.do(ctx, o, level)
}

func (internals) Named(ctx context.Context, c *Client, scan op.Scan) iter.Seq2[op.Item, error] {
	return c.named(ctx, scan)
}
