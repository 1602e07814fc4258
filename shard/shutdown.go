package shard

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/placement/roster"
	"github.com/ringraft/ringraft/shard/health"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/hosting"
	"github.com/ringraft/ringraft/shard/internal/metagroup"
	"github.com/ringraft/ringraft/shard/source"
)

// Shutdown has the steps before [Node.Close] with which a node stops without harm: AwaitTurn, Drain and FinishArchive.
type Shutdown struct {
	cluster  *metagroup.View
	meta     func() *metagroup.Replica
	replicas *hosting.Table
	roster   *roster.Roster
	check    *health.StopCheck
	archiver source.Archiver // or nil

	draining atomic.Bool // Drain has begun; it never becomes false again
}

func (s *Shutdown) isDraining() bool { return s.draining.Load() }

// Drain hands over all leaderships of this node. It returns when that is done, or when ctx ends.
// The node still serves requests, with the help of the new leaders. Other nodes no longer hand
// leaderships to it, but it may still win an election.
func (s *Shutdown) Drain(ctx context.Context) error {
	s.draining.Store(true)
	s.roster.Notify()
	groups, errs := s.replicas.All(), make(chan error)
	for _, r := range groups {
		go func() {
			r.Reads.FlushTouches(ctx)
			errs <- drain(ctx, r.Group.Raft, func() error { _, err := r.Handover.ToBest(ctx, false); return err })
		}()
	}
	var all error
	if m := s.meta(); m != nil {
		all = drain(ctx, m.Raft, func() error { return m.HandOver(ctx) })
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

// MayStop returns nil if each group keeps a working majority without this node. Otherwise the error gives the reason in one sentence.
// It also returns nil where waiting cannot help: with one wanted replica, and in a cluster of fewer than three nodes.
func (s *Shutdown) MayStop(ctx context.Context) error {
	if !s.servesGroups() {
		return nil
	}
	return s.check.MayStop(ctx)
}

// AwaitTurn waits until the node may stop, or until waiting is futile. Nodes that wait together get their turns one by one. After the
// limit or the end of ctx, it returns why the node is still needed.
func (s *Shutdown) AwaitTurn(ctx context.Context, limit time.Duration) error {
	if !s.servesGroups() {
		return nil
	}
	return s.check.Await(ctx, limit)
}

// Withdraw tells the other nodes that this one keeps running, after AwaitTurn has returned.
func (s *Shutdown) Withdraw() { s.check.Withdraw() }

func (s *Shutdown) servesGroups() bool { return s.meta() != nil && s.cluster.Map().Epoch != 0 }

// FinishArchive returns nil when the archive has all writes that the node has acknowledged, or if there is no archive. Call it after
// [Shutdown.Drain], when the node serves no clients any more.
func (s *Shutdown) FinishArchive(ctx context.Context) error {
	if s.archiver == nil || !s.servesGroups() {
		return nil
	}
	return s.archiver.Finish(ctx)
}
