package shard

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/consensus"
)

// This file has what the leader of a group does for a backup. save.go has the steps in their order.

// pauseLimit is the longest time for which a backup keeps writes waiting. Reads of locked keys wait for consensus.ReadTimeout, and each step of a
// transaction for half of op.TxnPatience. It is well below both.
const pauseLimit = 1500 * time.Millisecond

// pause is a time in which a leader proposes no writes of clients.
type pause struct {
	backup string
	term   uint64
	timer  *time.Timer

	mu   sync.Mutex // held while the state is captured
	over bool
}

var errPauseOver = fmt.Errorf("writes cannot wait for more than %v", pauseLimit)

// pauseWrites makes new writes wait, for pauseLimit at most. It returns when the earlier ones are applied.
func (g *group) pauseWrites(ctx context.Context, backup string) error {
	p, end := &pause{backup: backup, term: g.replica.Term()}, time.Now().Add(pauseLimit)
	if !g.replica.Leads() {
		return consensus.ErrNotLeader
	}
	if !g.moving.TryLock() {
		return errors.New("another backup is beginning, or the group gets another leader")
	}
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	err := g.batcher.Hold(ctx)
	p.mu.Lock()
	p.timer = time.AfterFunc(time.Until(end), func() { g.resume(p) })
	p.mu.Unlock()
	g.paused.Store(p)
	if err != nil {
		g.resume(p)
		return errPauseOver
	}
	return nil
}

// resume ends a pause, unless it is nil or over.
func (g *group) resume(p *pause) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.over {
		p.over = true
		p.timer.Stop()
		g.batcher.Release()
		g.moving.Unlock()
	}
}

// pauseOf returns the last pause if it is that of a backup, or nil.
func (g *group) pauseOf(backup string) *pause {
	if p := g.paused.Load(); p != nil && p.backup == backup {
		return p
	}
	return nil
}

// endPause finishes transactions that were committed before the pause, calls capture, and ends the pause. After an error, the result of
// capture is worthless.
func (g *group) endPause(ctx context.Context, backup string, committed []op.Finish, capture func() error) error {
	p := g.pauseOf(backup)
	if p == nil {
		return errPauseOver
	}
	err := g.captureDuring(ctx, p, committed, capture)
	g.resume(p)
	if err != nil {
		return err
	}
	// A deposed leader would not have stopped the group's writes.
	_, err = g.replica.AwaitReadIndex(ctx)
	if err == nil && g.replica.Term() != p.term {
		return consensus.ErrLeadershipLost
	}
	return err
}

func (g *group) captureDuring(ctx context.Context, p *pause, committed []op.Finish, capture func() error) error {
	var entry op.EntryBuilder
	for _, finish := range committed {
		if g.fsm.Prepared(finish.Attempt) {
			entry.Add(commandOf(finish))
		}
	}
	if entry.Len() > 0 {
		if err := g.replica.Do(ctx, entry.Build(g.stamp(), nil)).Err; err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.over {
		return errPauseOver
	}
	return capture()
}
