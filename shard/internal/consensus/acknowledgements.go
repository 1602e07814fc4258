package consensus

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// A leader knows from the answers to its appends how much of its log each follower has stored. This file tells others. The figures are
// those of holders.go, and begin at 0 in each term.

// Acknowledgements calls visit for each other replica of a leader's group. index is the last entry that it has acknowledged, or 0.
// waited is how long the leader has been waiting for its next acknowledgement. visit must not block, and must not call the replica.
func (r *Replica) Acknowledgements(visit func(node string, index uint64, waited time.Duration)) {
	h := r.holders
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.others() {
		follower := h.ofLocked(s.ID)
		var waited time.Duration
		if !follower.awaitedSince.IsZero() {
			waited = time.Since(follower.awaitedSince)
		}
		visit(nodeOf(s.ID), follower.has, waited)
	}
}

// AwaitAcknowledgements waits until so many followers on the given nodes have acknowledged an index, or until ctx ends.
func (r *Replica) AwaitAcknowledgements(ctx context.Context, index uint64, nodes []string, followers int) {
	h := r.holders
	stop := context.AfterFunc(ctx, h.wake)
	defer stop()
	h.mu.Lock()
	defer h.mu.Unlock()
	for ctx.Err() == nil && !h.closed && h.countLocked(index, nodes) < followers {
		h.changed.Wait()
	}
}

func (h *holders) countLocked(index uint64, nodes []string) (followers int) {
	for _, s := range h.others() {
		if h.ofLocked(s.ID).has >= index && slices.Contains(nodes, nodeOf(s.ID)) {
			followers++
		}
	}
	return followers
}

// expect notes that an append was sent to a replica.
func (h *holders) expect(id raft.ServerID, sent time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	follower := h.ofLocked(id)
	if follower.awaitedSince.IsZero() {
		follower.awaitedSince = sent
	}
}
