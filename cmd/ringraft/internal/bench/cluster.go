package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/net/loadgen"
	"github.com/ringraft/ringraft/internal/op"
)

// Cluster is a Ringraft cluster through its Go client. All callers share the connections of the
// client.
type Cluster struct {
	client *client.Client
	reads  []client.ReadOption
	writes []client.WriteOption
	hash   op.Hash
	groups []int // by slot
	count  int   // of groups
}

// NewCluster returns the cluster of cl. Reads have the given level. ttl is the time to live of the
// records, 0 for none. groupOf has the group of each slot, in any numbers. If it is nil, the
// cluster counts as one group.
func NewCluster(cl *client.Client, level client.Level, ttl time.Duration, groupOf []uint64) (*Cluster, error) {
	if len(groupOf) != op.Slots && groupOf != nil {
		return nil, fmt.Errorf("the cluster map has %d slots, want %d", len(groupOf), op.Slots)
	}
	c := &Cluster{client: cl, reads: []client.ReadOption{client.At(level)}, groups: make([]int, op.Slots), count: 1}
	if cl != nil {
		c.hash = direct.Of(cl).SlotHash()
	}
	if ttl > 0 {
		c.writes = append(c.writes, client.WithTTL(ttl))
	}
	seen := map[uint64]int{}
	for slot, id := range groupOf {
		if _, ok := seen[id]; !ok {
			seen[id] = len(seen)
		}
		c.groups[slot] = seen[id]
	}
	c.count = max(1, len(seen))
	return c, nil
}

// Caller returns the cluster itself, which any number of goroutines may call.
func (c *Cluster) Caller(int) loadgen.Caller { return c }

// Close does nothing: the owner of the client closes it.
func (c *Cluster) Close() error { return nil }

// HasOwnConnections implements [loadgen.Store].
func (c *Cluster) HasOwnConnections() bool { return false }

// Groups returns the number of the cluster's groups.
func (c *Cluster) Groups() int { return c.count }

// Group returns the group of key, as it was at the start.
func (c *Cluster) Group(key []byte) int { return c.groups[c.hash.SlotOf(key)] }

// Do sends the requests. Several writes become a SetMany.
func (c *Cluster) Do(ctx context.Context, batch []loadgen.Request) {
	if len(batch) > 1 && !batch[0].Read {
		c.setMany(ctx, batch)
		return
	}
	for i := range batch {
		c.one(ctx, &batch[i])
	}
}

func (c *Cluster) one(ctx context.Context, r *loadgen.Request) {
	if !r.Read {
		_, r.Err = c.client.Set(ctx, string(r.Key), r.Value, c.writes...)
		return
	}
	if _, r.Err = c.client.Get(ctx, string(r.Key), c.reads...); errors.Is(r.Err, op.ErrNotFound) {
		r.Err = nil
	}
}

func (c *Cluster) setMany(ctx context.Context, batch []loadgen.Request) {
	pairs := make([]client.Pair, len(batch))
	for i := range batch {
		pairs[i] = client.Pair{Key: string(batch[i].Key), Value: batch[i].Value}
	}
	results, err := c.client.SetMany(ctx, pairs, c.writes...)
	for i := range batch {
		batch[i].Err = err
		if len(results) == len(batch) {
			batch[i].Err = results[i].Err
		}
	}
}
