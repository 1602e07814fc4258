package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/copies"
	"github.com/ringraft/ringraft/shard/internal/group"
	"github.com/ringraft/ringraft/shard/source"
)

// Source takes the steps of a backup at one replica. Any goroutine may use it.
type Source struct {
	Group  *group.Group
	Copies *copies.Store

	holding sync.Mutex            // held while the batcher holds writes back: during a pause or a handover
	paused  atomic.Pointer[pause] // the last pause, which may be over, or nil
}

// HandleStep takes one step for the coordinator of a backup.
func (co *Coordinator) HandleStep(ctx context.Context, c Call) (a Answer) {
	var err error
	switch s := co.Source(c.Group); {
	case c.Step == backupDiscard:
		if s != nil {
			s.resume(s.pauseOf(c.Name))
		}
		err = co.Copies.Discard(c.Name)
	case s == nil || !s.Group.Raft.Leads():
		a.Follows = true
	case c.Step == backupProbe:
		err = s.probeBackup(ctx, c)
	case c.Step == backupPause:
		err = s.pauseWrites(ctx, c.Name)
		if err == nil {
			a.Committed = s.Group.FSM.Txns().Committed()
		}
	case c.Step == backupCapture:
		err = s.copyPaused(ctx, c)
	case c.Step == pointProbe:
		a.Mark, err = s.markLatest(ctx, c)
	case c.Step == pointMark:
		err = s.endPause(ctx, c.Name, c.Committed, func() (err error) {
			a.Mark, err = s.mark(c)
			return err
		})
	default:
		err = fmt.Errorf("step %d is unknown", c.Step)
	}
	if err != nil {
		a.Err = err.Error()
	}
	return a
}

// probeBackup returns why the later steps would fail, as far as that can be foreseen.
func (s *Source) probeBackup(ctx context.Context, c Call) error {
	if err := cmp.Or(s.Group.Full(), s.checkSlots(c.Epoch)); err != nil {
		return err
	}
	state, err := s.Group.FSM.Snapshots().Capture()
	if err != nil {
		return err
	}
	state.Release()
	_, err = s.Group.Raft.AwaitReadIndex(ctx)
	return err
}

// copyPaused captures the state of a paused group, and writes it to disk in the background.
func (s *Source) copyPaused(ctx context.Context, c Call) error {
	var state consensus.Captured
	err := s.endPause(ctx, c.Name, c.Committed, func() (err error) {
		state, err = s.Group.FSM.Snapshots().Capture()
		return err
	})
	err = cmp.Or(err, s.checkSlots(c.Epoch))
	if err == nil {
		return s.Copies.Write(c.Name, state)
	}
	if state != nil {
		state.Release()
	}
	return err
}

// markLatest marks a state that has all acknowledged writes.
func (s *Source) markLatest(ctx context.Context, c Call) (source.Mark, error) {
	index, err := s.Group.Raft.AwaitReadIndex(ctx)
	if err == nil {
		err = s.Group.FSM.Wait(ctx, index)
	}
	if err != nil {
		return source.Mark{}, err
	}
	return s.mark(c)
}

// mark checks the slots before and after, since a pause does not stop the entries of splits and restores.
func (s *Source) mark(c Call) (source.Mark, error) {
	before := s.checkSlots(c.Epoch)
	at := s.Group.FSM.Mark()
	logTime, _ := s.Group.FSM.Clock()
	mark := source.Mark{Group: s.Group.ID, Index: at.Index, Digest: at.Digest, Time: logTime, Keys: s.Group.Stats().Keys}
	return mark, cmp.Or(before, s.checkSlots(c.Epoch))
}

// checkSlots returns an error if slots may have left that a backup by the map of an epoch expects here.
func (s *Source) checkSlots(epoch uint64) error {
	if line := s.Group.FSM.Lineage(); line.Open || line.Split > epoch {
		return errors.New("it is being split or restored")
	}
	return nil
}
