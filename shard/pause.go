package shard

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/consensus"
)

// This file has what the leader of a group does for a backup. save.go has the steps in their order.

// backupSource takes the steps of a backup at one replica. Any goroutine may use it.
type backupSource struct {
	group  *group
	copies *copyStore

	moving sync.Mutex            // held while the batcher holds writes back: during a pause or a handover
	paused atomic.Pointer[pause] // the last pause, which may be over, or nil
}

// newBackupSource returns the source of a replica.
func newBackupSource(g *group, store *copyStore) *backupSource {
	return &backupSource{group: g, copies: store}
}

// preempt ends a pause for a handover, and allows no other one until unlock. The backup tries again.
func (s *backupSource) preempt() (unlock func(), locked bool) {
	s.resume(s.paused.Load())
	return s.moving.Unlock, s.moving.TryLock()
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
func (s *backupSource) pauseWrites(ctx context.Context, backup string) error {
	p, end := &pause{backup: backup, term: s.group.replica.Term()}, time.Now().Add(pauseLimit)
	if !s.group.replica.Leads() {
		return consensus.ErrNotLeader
	}
	if !s.moving.TryLock() {
		return errors.New("another backup is beginning, or the group gets another leader")
	}
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	err := s.group.batcher.Hold(ctx)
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
func (s *backupSource) resume(p *pause) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.over {
		p.over = true
		p.timer.Stop()
		s.group.batcher.Release()
		s.moving.Unlock()
	}
}

// pauseOf returns the last pause if it is that of a backup, or nil.
func (s *backupSource) pauseOf(backup string) *pause {
	if p := s.paused.Load(); p != nil && p.backup == backup {
		return p
	}
	return nil
}

// endPause finishes transactions that were committed before the pause, calls capture, and ends the pause. After an error, the result of
// capture is worthless.
func (s *backupSource) endPause(ctx context.Context, backup string, committed []op.Finish, capture func() error) error {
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
	_, err = s.group.replica.AwaitReadIndex(ctx)
	if err == nil && s.group.replica.Term() != p.term {
		return consensus.ErrLeadershipLost
	}
	return err
}

func (s *backupSource) captureDuring(ctx context.Context, p *pause, committed []op.Finish, capture func() error) error {
	var entry op.EntryBuilder
	for _, finish := range committed {
		if s.group.fsm.Prepared(finish.Attempt) {
			entry.Add(commandOf(finish))
		}
	}
	if entry.Len() > 0 {
		if err := s.group.replica.Do(ctx, entry.Build(s.group.stamp(), nil)).Err; err != nil {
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
