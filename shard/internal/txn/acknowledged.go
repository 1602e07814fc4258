package txn

import (
	"context"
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
	mu      sync.RWMutex
	pending map[attemptName]bool
}

// add returns the function that removes the attempt again.
func (all *acknowledged) add(a op.Attempt) (remove func()) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.pending[nameOf(a)] = true
	return func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		delete(all.pending, nameOf(a))
	}
}

// Acknowledged reports whether this coordinator has committed an attempt, and is still finishing it.
func (c *Coordinator) Acknowledged(a op.Attempt) bool {
	c.acknowledged.mu.RLock()
	defer c.acknowledged.mu.RUnlock()
	return c.acknowledged.pending[nameOf(a)]
}

// acknowledge returns the answer to a committed transaction, and finishes it in the background. For a participant, the answer has the
// index of Prepare: from there on, reads at level Session wait for Finish.
func (t *transaction) acknowledge(ctx context.Context) op.Result {
	remove := t.acknowledged.add(t.attempt)
	for _, p := range t.others {
		t.indexes = append(t.indexes, p.prepared)
		p.finishing = t.coordinator.Local.Finish(p.prepared.Group, t.finishOf(p, true)) // before the reply, so it is ahead of the client's next write
	}
	answer := t.answer()
	t.inBackground(func() {
		if t.finish(ctx, true) {
			t.end(ctx)
		}
		remove()
	})
	return answer
}

// inBackground runs work on this goroutine if the node is stopping.
func (t *transaction) inBackground(work func()) {
	started := t.coordinator.Work.Start(work)
	if !started {
		work()
	}
}
