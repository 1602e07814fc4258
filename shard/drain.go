package shard

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringraft/ringraft/shard/consensus"
)

// Drain hands over all leaderships of this node. It returns when that is done, or when ctx ends.
// The node still serves requests, with the help of the new leaders. Other nodes no longer hand
// leaderships to it, but it may still win an election.
func (n *Node) Drain(ctx context.Context) error {
	n.draining.Store(true)
	n.roster.Notify()
	groups, errs := n.replicas.all(), make(chan error)
	for _, r := range groups {
		go func() {
			errs <- drain(ctx, r.group.replica, func() error { _, err := r.handover.handOverToBest(ctx, false); return err })
		}()
	}
	var all error
	if m := n.meta.Load(); m != nil {
		all = drain(ctx, m.replica, func() error { return m.handOver(ctx) })
	}
	for range groups {
		all = errors.Join(all, <-errs)
	}
	return all
}

// drain hands over the leadership of r, if r leads.
func drain(ctx context.Context, r *consensus.Replica, over func() error) error {
	leads, err := r.AwaitRole(ctx)
	if leads {
		err = over()
	}
	if err != nil {
		return fmt.Errorf("group %d: %w", r.Group(), err)
	}
	return nil
}
