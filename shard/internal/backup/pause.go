package backup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/group"
)

// This file pauses the writes of a group for a backup. save.go has the steps in their order.

// Preempt ends a pause for a handover, and allows no other one until unlock. The backup tries again.
func (s *Source) Preempt() (unlock func(), locked bool) {
	s.resume(s.paused.Load())
	return s.holding.Unlock, s.holding.TryLock()
}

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
func (s *Source) pauseWrites(ctx context.Context, backup string) error {
	p := &pause{backup: backup, term: s.Group.Raft.Term()}
	end := time.Now().Add(pauseLimit)
	if !s.Group.Raft.Leads() {
		return consensus.ErrNotLeader
	}
	locked := s.holding.TryLock()
	if !locked {
		return errors.New("another backup is beginning, or the group gets another leader")
	}
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	err := s.Group.Batcher.Hold(ctx)
	p.mu.Lock()
	p.timer = time.AfterFunc(time.Until(end), func() { s.resume(p) })
	p.mu.Unlock()
	s.paused.Store(p)
	if err != nil {
		s.resume(p)
		return errPauseOver
	}
	return nil
}

// resume ends a pause, unless it is nil or over.
func (s *Source) resume(p *pause) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.over {
		p.over = true
		p.timer.Stop()
		s.Group.Batcher.Release()
		s.holding.Unlock()
	}
}

// pauseOf returns the last pause if it is that of a backup, or nil.
func (s *Source) pauseOf(backup string) *pause {
	if p := s.paused.Load(); p != nil && p.backup == backup {
		return p
	}
	return nil
}

// endPause finishes transactions that were committed before the pause, calls capture, and ends the pause. After an error, the result of
// capture is worthless.
func (s *Source) endPause(ctx context.Context, backup string, committed []txnop.Finish, capture func() error) error {
	p := s.pauseOf(backup)
	if p == nil {
		return errPauseOver
	}
	err := s.captureDuring(ctx, p, committed, capture)
	s.resume(p)
	if err != nil {
		return err
	}
	// A deposed leader would not have stopped the group's writes.
	_, err = s.Group.Raft.AwaitReadIndex(ctx)
	if err == nil && s.Group.Raft.Term() != p.term {
		return consensus.ErrLeadershipLost
	}
	return err
}

func (s *Source) captureDuring(ctx context.Context, p *pause, committed []txnop.Finish, capture func() error) error {
	var entry op.EntryBuilder
	for _, finish := range committed {
		if s.Group.FSM.Txns().Prepared(finish.Attempt) {
			entry.Add(group.Encode(finish))
		}
	}
	if entry.Len() > 0 {
		if err := s.Group.Raft.Do(ctx, entry.Build(s.Group.LogTime(), nil)).Err; err != nil {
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
