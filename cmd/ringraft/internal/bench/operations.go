package bench

import (
	"context"
	"strconv"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/net/loadgen"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// oneByOne is a store on a cluster that calls do for one request after another.
type oneByOne struct {
	*Cluster
	do func(context.Context, *loadgen.Request) error
}

// Caller returns the store itself, which any number of goroutines may call.
func (o oneByOne) Caller(int) loadgen.Caller { return o }

func (o oneByOne) Do(ctx context.Context, batch []loadgen.Request) {
	for i := range batch {
		batch[i].Err = o.do(ctx, &batch[i])
	}
}

// Locks returns a store whose requests take the lock of a key, and give it back. They wait for locks that are busy.
func (c *Cluster) Locks() loadgen.Store {
	return oneByOne{c, func(ctx context.Context, r *loadgen.Request) error {
		name := string(r.Key)
		g, err := c.client.Acquire(ctx, name)
		if err != nil {
			return err
		}
		return c.client.Release(ctx, name, g.Token)
	}}
}

// Counters returns a store whose requests add 1 to the counter of a key. With alone, each addition is a write of its own, as INCR.
func (c *Cluster) Counters(alone bool) loadgen.Store {
	return oneByOne{c, func(ctx context.Context, r *loadgen.Request) error {
		name := "counters/" + string(r.Key) // the key may have a value of another load
		if alone {
			_, err := c.client.Add(ctx, name, 1)
			return err
		}
		return c.client.Counter(name).Add(ctx, 1)
	}}
}

// Transactions returns a store whose requests set two keys in one transaction. If the cluster has several groups, the keys belong to two of them.
func (c *Cluster) Transactions() loadgen.Store {
	return oneByOne{c, func(ctx context.Context, r *loadgen.Request) error {
		_, err := c.client.Txn(ctx, client.Txn{Then: []client.Op{
			client.SetOp(string(r.Key), r.Value), client.SetOp(string(c.partner(r.Key)), r.Value),
		}})
		return err
	}}
}

// mostPartners is how many names partner tries. Groups have many slots each, so the first ones nearly always suffice.
const mostPartners = 64

// partner returns the key that a request sets beside its own: the first one of another group.
func (c *Cluster) partner(key []byte) []byte {
	var other []byte
	for i := range mostPartners {
		other = appendPartner(reuse.Empty(other), key, i)
		if c.Group(other) != c.Group(key) {
			break
		}
	}
	return other
}

func appendPartner(b, key []byte, n int) []byte {
	return strconv.AppendInt(append(append(b, key...), '+'), int64(n), 10)
}
