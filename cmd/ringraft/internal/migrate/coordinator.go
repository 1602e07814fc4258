package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// This file runs a follower for each shard of a plan. If one fails, all stop.
//
// [Finish] sets a flag in the main journal. The coordinator numbers that request, and each follower reports the number while it has no
// lag and its source is quiet. The followers end only when all report it at the same time, so a refused finish leaves all of them running.

// maxLoads is how many dumps are stored at the same time. Each takes loaderBytes, and a connection per lane.
const maxLoads = 2

// sourceError is the failure of one source.
type sourceError struct {
	error
	source int // the position in the plan
}

func (e *sourceError) Unwrap() error { return e.error }

// coordinator runs one plan. Only the goroutine in run uses the move's journal and layouts.
type coordinator struct {
	*move
	streams []*stream
	wake    tasks.Signal
	loads   chan struct{} // has an element for each dump that is being stored
	request atomic.Int64  // the number of the open finish request, or 0
	ending  atomic.Bool   // the followers must return after their batch

	libraries libraryUnion
}

func newCoordinator(m *move) *coordinator {
	co := &coordinator{move: m, wake: tasks.NewSignal(), loads: make(chan struct{}, maxLoads)}
	copied := m.hasBegun() && m.journal.Phase == replaying
	for source, l := range m.layouts {
		for i, master := range l.shards {
			state := shardState{master: master, copied: copied}
			co.streams = append(co.streams, &stream{source: source, journal: shardJournalName(source, i), wake: tasks.NewSignal(), master: master, state: state})
		}
	}
	return co
}

// run returns nil when the move is complete.
func (co *coordinator) run(ctx context.Context) error {
	working, stop := context.WithCancelCause(ctx)
	var followers, watchers sync.WaitGroup
	failures := make([]error, len(co.streams))
	for i, s := range co.streams {
		followers.Go(func() {
			failures[i] = co.followShard(working, s)
			if failures[i] != nil {
				stop(failures[i])
			}
		})
	}
	for source, l := range co.layouts {
		if l.isCluster() {
			watchers.Go(func() { stop(co.watchMasters(working, source, l)) })
		}
	}
	if err := co.supervise(ctx, working.Done()); err != nil {
		stop(err)
	}
	followers.Wait()
	err := context.Cause(working)
	stop(nil)
	watchers.Wait()
	co.keepMasters()
	if err == nil {
		err = co.complete(ctx)
	}
	return cmp.Or(co.storeDivergence(ctx, append(failures, err)), err)
}

func (co *coordinator) streamsOf(source int) []*stream {
	return slices.DeleteFunc(slices.Clone(co.streams), func(s *stream) bool { return s.source != source })
}

// keepMasters puts the masters that were followed last into the move's layouts.
func (co *coordinator) keepMasters() {
	for source, l := range co.layouts {
		for i, s := range co.streamsOf(source) {
			l.shards[i] = s.currentState().master
		}
	}
}

func (co *coordinator) states() []shardState {
	states := make([]shardState, len(co.streams))
	for i, s := range co.streams {
		states[i] = s.currentState()
	}
	return states
}

// followShard runs a follower, and a new one after each failover.
func (co *coordinator) followShard(ctx context.Context, s *stream) error {
	for {
		attempt, interrupt := context.WithCancelCause(ctx)
		master := s.attach(interrupt)
		err := newFollower(co, s, master).run(attempt)
		interrupt(nil)
		switch {
		case err == nil:
			return nil
		case context.Cause(attempt) == errFailedOver && !isDivergence(err):
			co.cluster.note(fmt.Sprintf("%s has failed over to %s", master.Address, s.currentMaster().Address))
		case len(co.streams) == 1:
			return &sourceError{err, s.source}
		default:
			return &sourceError{fmt.Errorf("%s: %w", master.Address, err), s.source}
		}
	}
}

// watchMasters returns when ctx ends, or slots have moved.
func (co *coordinator) watchMasters(ctx context.Context, source int, l layout) error {
	err := l.watch(ctx, func(view layout) {
		for i, s := range co.streamsOf(source) {
			s.setMaster(view.shards[i])
		}
	})
	if err != nil {
		return &sourceError{fmt.Errorf("%s: %w", l.Address, err), source}
	}
	return nil
}

// supervise returns when the followers are stopped, or are told to end.
func (co *coordinator) supervise(ctx context.Context, stopped <-chan struct{}) error {
	for !co.ending.Load() {
		select {
		case <-stopped:
			return nil
		case <-co.wake:
		case <-time.After(beat):
		}
		states := co.states()
		step := co.beginIfInspected
		if co.hasBegun() {
			step = co.storeProgress
		}
		if err := step(ctx, states); err != nil {
			return err
		}
		if status := sumStatus(states, co.libraries.conflict); status.Phase != "" {
			co.Report(status)
		}
	}
	return nil
}

// beginIfInspected begins a new move once all dumps are read.
func (co *coordinator) beginIfInspected(ctx context.Context, states []shardState) error {
	var policies []string
	libraries := librarySet{}
	for _, s := range states {
		if s.inventory == nil {
			return nil
		}
		policies = append(policies, s.policy)
		libraries.add(s.master.Address, s.inventory.libraries)
	}
	if err := cmp.Or(libraries.checkConflicts(ctx), co.checkInventories(ctx)); err != nil {
		return fmt.Errorf("the cluster keeps its data: %w", err)
	}
	return co.begin(ctx, policies)
}

// checkInventories returns why the dumps that were read would not load together. Any goroutine may call it.
func (co *coordinator) checkInventories(ctx context.Context) error {
	sum := co.cluster.newInventory()
	for _, s := range co.states() {
		if s.inventory != nil {
			sum.merge(s.inventory)
		}
	}
	return sum.check(ctx, false)
}

// storeProgress writes the shards' common state to the main journal, and handles a finish request.
func (co *coordinator) storeProgress(ctx context.Context, states []shardState) error {
	if err := co.libraries.update(ctx, co.cluster, states); err != nil {
		return err
	}
	co.journal.summarize(states, co.libraries.conflict)
	if err := co.journal.commit(ctx); err != nil {
		return err
	}
	request := co.request.Load()
	lags := func(s shardState) bool { return s.caughtUp != request }
	switch {
	case !co.journal.finish:
		co.request.Store(0)
	case request == 0:
		co.request.Store(co.journal.Step)
		co.wakeFollowers()
	case co.libraries.conflict == nil && !slices.ContainsFunc(states, lags):
		co.ending.Store(true)
		co.wakeFollowers()
	}
	return nil
}

func (co *coordinator) wakeFollowers() {
	for _, s := range co.streams {
		s.wake.Send()
	}
}

// complete marks the move as complete. The followers have ended, so a key that migrates after the check of the slots stays in the copy.
func (co *coordinator) complete(ctx context.Context) error {
	for source, l := range co.layouts {
		if err := l.confirm(ctx); err != nil {
			return &sourceError{err, source}
		}
	}
	if err := co.cluster.checkEvictions(ctx, 0); err != nil {
		return err
	}
	co.journal.Phase = complete
	return co.journal.commit(ctx)
}

// storeDivergence keeps a later process from resuming on incomplete data. It returns the failure that it has stored, or nil.
// Any whole copy is in doubt, since one shard's keys can evict those of another.
func (co *coordinator) storeDivergence(ctx context.Context, failures []error) error {
	i := slices.IndexFunc(failures, isDivergence)
	if i < 0 || !slices.ContainsFunc(co.states(), func(s shardState) bool { return s.copied }) {
		return nil
	}
	j := co.journal
	j.progress = j.stored
	j.Failed = failures[i].Error()
	return errors.Join(failures[i], j.commit(ctx))
}
