package consensus

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Heartbeats need no disk. So a leader stays in office while its followers store nothing, and only its commit index shows the outage.

// stalledChecks is after how many checks without a commit a leader has stalled. That is about WriteTimeout. Time is counted in checks, so a
// pause of this node does not count.
const stalledChecks = 5

// stallWatch notices that a commit index stays behind the end of the log.
type stallWatch struct {
	commit atomic.Uint64 // at the last check
	checks atomic.Int64  // in a row that found entries waiting behind it
}

func (w *stallWatch) check(commit uint64, waiting bool) {
	if !waiting || commit != w.commit.Load() {
		w.checks.Store(0)
	}
	w.commit.Store(commit)
	if waiting {
		w.checks.Add(1)
	}
}

func (w *stallWatch) stalledAt(commit uint64) bool {
	return w.commit.Load() == commit && w.checks.Load() >= stalledChecks
}

// CheckCommits keeps [Status.Stalled] up to date. One goroutine calls it about once a second.
func (r *Replica) CheckCommits() {
	commit := r.raft.CommitIndex()
	r.stall.check(commit, r.raft.State() == raft.Leader && r.raft.LastIndex() > commit)
}
