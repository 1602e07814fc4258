package simcluster

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// BlockPort lets the probes of an advertised address time out, or ends that.
func (c *Cluster) BlockPort(address string, blocked bool) { c.blockedPorts.Store(address, blocked) }

func (c *Cluster) probePort(ctx context.Context, address string) (string, error) {
	if blocked, _ := c.blockedPorts.Load(address); blocked == true {
		<-ctx.Done()
		return "", errors.New("dial tcp " + address + ": i/o timeout")
	}
	return address, nil
}

// Flap cuts a node off for a part of each period, until stop is called. That heals its links.
func (c *Cluster) Flap(id string, down, period time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	others := c.Without(id)
	var flapping sync.WaitGroup
	flapping.Go(func() {
		for ctx.Err() == nil {
			c.Fabric.Isolate(id)
			tasks.Pause(ctx, down)
			for _, other := range others {
				c.Fabric.Heal(id, other)
			}
			tasks.Pause(ctx, period-down)
		}
	})
	return func() {
		cancel()
		flapping.Wait()
	}
}

// spoilLine gives a node's line loss, delay or a limit, or lets it fail again and again.
func (n *Nemesis) spoilLine() {
	node := n.leader()
	switch n.Random.IntN(4) {
	case 0:
		n.cluster.Fabric.SetLoss(node, 0.1*n.Random.Float64())
	case 1:
		n.cluster.Fabric.SetNodeDelay(node, time.Duration(n.Random.Int64N(int64(50*time.Millisecond))))
	case 2:
		n.cluster.Fabric.SetRate(node, 100_000<<n.Random.IntN(4))
	default:
		period := time.Second << n.Random.IntN(3)
		n.flaps = append(n.flaps, n.cluster.Flap(node, period/3, period))
	}
}

// healLines ends what spoilLine has begun, apart from what the fabric heals.
func (n *Nemesis) healLines() {
	for _, stop := range n.flaps {
		stop()
	}
	n.flaps = nil
	for _, id := range n.Service.ids {
		n.cluster.Fabric.SetNodeDelay(id, 0)
	}
}
