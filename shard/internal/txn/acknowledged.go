package txn

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/internal/op"
)

// A quiet transaction is acknowledged after Decide, because its client needs no versions. Its participants finish in the background.

// attemptName identifies an attempt.
type attemptName struct {
	id     [op.TxnIDSize]byte
	number uint64
}

func nameOf(a op.Attempt) attemptName { return attemptName{[op.TxnIDSize]byte(a.ID), a.Number} }

// acknowledged has the transactions of a coordinator between their reply and the answers to Finish.
type acknowledged struct {
	mu       sync.RWMutex
	pending  map[attemptName]chan struct{} // each is closed when it is removed
	finished map[uint64]uint64             // by group: the index that shows all removed transactions
}

func newAcknowledged() *acknowledged {
	return &acknowledged{pending: map[attemptName]chan struct{}{}, finished: map[uint64]uint64{}}
}

// add returns the function that removes the attempt again. That takes the indexes at which the groups show it.
func (all *acknowledged) add(a op.Attempt) (remove func([]op.GroupIndex)) {
	removed := make(chan struct{})
	all.mu.Lock()
	defer all.mu.Unlock()
	all.pending[nameOf(a)] = removed
	return func(indexes []op.GroupIndex) {
		all.mu.Lock()
		defer all.mu.Unlock()
		for _, at := range indexes {
			all.finished[at.Group] = max(all.finished[at.Group], at.Index)
		}
		delete(all.pending, nameOf(a))
		close(removed)
	}
}

// Acknowledged reports whether this coordinator has committed an attempt, and is still finishing it.
func (c *Coordinator) Acknowledged(a op.Attempt) bool {
	c.acknowledged.mu.RLock()
	defer c.acknowledged.mu.RUnlock()
	return c.acknowledged.pending[nameOf(a)] != nil
}

// AwaitFinished waits until the transactions acknowledged so far have finished, or ctx ends. It returns the indexes that show them, by group.
func (c *Coordinator) AwaitFinished(ctx context.Context) map[uint64]uint64 {
	all := c.acknowledged
	all.mu.RLock()
	pending := slices.Collect(maps.Values(all.pending))
	all.mu.RUnlock()
	for _, removed := range pending {
		select {
		case <-removed:
		case <-ctx.Done():
		}
	}
	all.mu.RLock()
	defer all.mu.RUnlock()
	return maps.Clone(all.finished)
}

// acknowledge returns the answer to a committed transaction, and finishes it in the background. For a participant, the answer has the
// index of Prepare: from there on, reads at level Session wait for Finish.
func (t *transaction) acknowledge(ctx context.Context) op.Result {
	remove := t.acknowledged.add(t.attempt)
	for _, p := range t.others {
		t.indexes = append(t.indexes, p.prepared)
		p.finishing = t.local.Finish(p.prepared.Group, t.finishOf(p, true)) // before the reply, so it is ahead of the client's next write
	}
	answer := t.answer()
	t.inBackground(func() {
		if t.finish(ctx, true) {
			t.end(ctx)
		}
		remove(t.indexes)
	})
	return answer
}

// inBackground runs work on this goroutine if the node is stopping.
func (t *transaction) inBackground(work func()) {
	started := t.work.Start(work)
	if !started {
		work()
	}
}
