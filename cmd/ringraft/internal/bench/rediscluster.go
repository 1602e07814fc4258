package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/net/loadgen"
	"github.com/ringraft/ringraft/internal/redis/keyslot"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// redisCluster sends each request to the master of its key, as clients of Redis Cluster do. A failed request is not repeated.
type redisCluster struct {
	seeds      *Sockets
	masters    atomic.Pointer[slotTable]
	refreshing sync.Mutex
}

// NewRedisCluster returns the store of a Redis Cluster, or of Ringraft's cluster ports. seeds, from [NewRESP], are some of its nodes. Each
// caller has a connection to each master.
func NewRedisCluster(ctx context.Context, seeds *Sockets) (loadgen.Store, error) {
	c := &redisCluster{seeds: seeds}
	if err := c.refresh(ctx); err != nil {
		return nil, err
	}
	return c, nil
}

// refresh asks for the masters, unless another caller does so now.
func (c *redisCluster) refresh(ctx context.Context) error {
	first := c.refreshing.TryLock()
	if !first {
		return nil
	}
	defer c.refreshing.Unlock()
	var errs []error
	for _, node := range c.seeds.nodes {
		masters, err := askSlots(ctx, c.seeds.socketTo(node))
		if err == nil {
			c.masters.Store(masters)
			return nil
		}
		errs = append(errs, fmt.Errorf("CLUSTER NODES at %s: %w", node, err))
	}
	return errors.Join(errs...)
}

func (c *redisCluster) Caller(int) loadgen.Caller { return &clusterCaller{cluster: c} }

// HasOwnConnections implements [loadgen.Store].
func (c *redisCluster) HasOwnConnections() bool { return true }

func (c *redisCluster) Groups() int      { return 1 }
func (c *redisCluster) Group([]byte) int { return 0 }

type clusterCaller struct {
	cluster *redisCluster
	parts   []*masterPart
}

// masterPart is the requests of a batch for one master.
type masterPart struct {
	*socket
	requests  []loadgen.Request
	positions []int // in the batch
}

func (c *clusterCaller) Do(ctx context.Context, batch []loadgen.Request) {
	masters := c.cluster.masters.Load()
	for i := range batch {
		part := c.partFor(masters[keyslot.Of(batch[i].Key)])
		part.requests = append(part.requests, batch[i])
		part.positions = append(part.positions, i)
	}
	for _, part := range c.parts {
		if len(part.requests) > 0 {
			part.send(ctx, part.requests)
		}
	}
	for _, part := range c.parts {
		if len(part.requests) > 0 {
			part.finish(batch)
		}
	}
	if loadgen.FirstError(batch) != nil {
		_ = c.cluster.refresh(ctx) // the requests report the outage
	}
}

func (c *clusterCaller) partFor(master string) *masterPart {
	i := slices.IndexFunc(c.parts, func(p *masterPart) bool { return p.node == master })
	if i >= 0 {
		return c.parts[i]
	}
	part := &masterPart{socket: c.cluster.seeds.socketTo(master)}
	part.oneOfMany = true
	c.parts = append(c.parts, part)
	return part
}

func (p *masterPart) finish(batch []loadgen.Request) {
	p.receive(p.requests)
	for i, position := range p.positions {
		batch[position].Err = p.requests[i].Err
	}
	p.requests = reuse.Empty(p.requests)
	p.positions = reuse.Empty(p.positions)
}

func (c *clusterCaller) Close() (err error) {
	for _, part := range c.parts {
		err = errors.Join(err, part.Close())
	}
	return err
}
