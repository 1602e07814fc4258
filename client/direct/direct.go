// Package direct has the calls of a client that only Ringraft's own code needs: the command line, the fronts of a node, and the libraries
// on the client. They take the types of package op. Programs must not use it, since any release may change it.
//
//	nodes, err := direct.Of(c).Status(ctx)
//
// # Invariants
//
//   - A [Client] has no state of its own. It shares the connections, the session, the user and the fence of its client.
//   - Each call to a client's cluster returns the errors of package client.
//   - No other package opens the door of [client.Client].
package direct

import (
	"context"
	"iter"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/cacheaside"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/hidden"
	"github.com/ringraft/ringraft/transport/caller"
)

var internals = hidden.Open[client.Client]()

// Client is a client with the calls of this package.
type Client struct{ *client.Client }

// Of adds the calls of this package to c.
func Of(c *client.Client) Client { return Client{c} }

// Within returns a client that uses the caller of a node for a user. It shares what seen has seen. The fronts of a node use
// it. Do not close it.
func Within(cluster *caller.Caller, seen *caller.Seen, user *access.User) *client.Client {
	return internals.Within(cluster, seen, user)
}

// Counted returns a client within a node whose single reads pass a gate. The fronts count the memory of their answers so.
func (c Client) Counted(gate caller.ReadGate) *client.Client {
	return internals.Counted(c.Client, gate)
}

// Ask does an operation. level is that of a read.
func (c Client) Ask(ctx context.Context, o op.Op, level client.Level) (op.Result, error) {
	return internals.Ask(ctx, c.Client, o, level)
}

// Change does an operation whose result says nothing.
func (c Client) Change(ctx context.Context, o op.Op) error {
	_, err := c.Ask(ctx, o, client.Local)
	return err
}

// Named ranges over the locks, queues or outboxes that a scan finds. An error is the last element.
func (c Client) Named(ctx context.Context, scan op.Scan) iter.Seq2[op.Item, error] {
	return internals.Named(ctx, c.Client, scan)
}

// Status returns what every node reports about itself and its replicas.
func (c Client) Status(ctx context.Context) ([]clusterop.NodeStatus, error) {
	return detail[[]clusterop.NodeStatus](ctx, c, clusterop.Status{All: true})
}

// SlotHash returns the hash that maps the cluster's keys to slots. It never changes.
func (c Client) SlotHash() op.Hash { return internals.Caller(c.Client).Map().Hash }

// Now returns the time of day by this machine's clock. A client from [Within] has the cluster's instead.
func (c Client) Now() time.Time { return internals.Caller(c.Client).Now() }

// CacheAside is for package cache, which shares the client's connections and near caches.
func (c Client) CacheAside() *cacheaside.Cluster { return internals.CacheAside(c.Client) }

// Op returns an operation as a part of a transaction. err is what is wrong with it, or nil.
func Op(o op.Op, err *op.Error) client.Op { return internals.Op(o, err) }

// Txn returns the transaction that o stands for. Its ID is not used.
func Txn(o txnop.Txn) client.Txn {
	var txn client.Txn
	for _, compare := range o.Compares {
		txn.If = append(txn.If, internals.Compare(compare))
	}
	for _, step := range o.Then {
		txn.Then = append(txn.Then, Op(step, nil))
	}
	for _, step := range o.Else {
		txn.Else = append(txn.Else, Op(step, nil))
	}
	return txn
}

// Elements returns the answer of a [client.Client.Command] with its shape.
func Elements(a client.Answer) collection.Answer {
	return collection.Answer{Shape: internals.Shape(a), Number: a.Number, Found: a.Found, Value: a.Value.Bytes, List: a.List}
}
