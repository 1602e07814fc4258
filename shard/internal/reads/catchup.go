package reads

import (
	"context"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// UpToDate reports whether the replica has had all that its leader has committed, at some time since its start. If that is not known yet,
// it asks the leader in the background.
func (r *Replica) UpToDate() bool {
	if r.synced.Load() {
		return true
	}
	if r.group.Raft.Leads() {
		r.synced.Store(true)
		return true
	}
	if leader := r.group.ServingLeader(); leader != "" && leader != r.group.Self && (r.group.Raft.Dormant() == nil || r.group.Raft.Cold()) {
		r.group.Background.StartUnlessRunning(&r.syncing, func() {
			ctx, cancel := context.WithTimeout(r.group.Context, consensus.ReadTimeout)
			defer cancel()
			if index, err := r.askIndex(ctx, leader); err == nil && r.awaitReached(ctx, index) == nil {
				r.synced.Store(true)
			}
		})
	}
	return false
}

// CatchUp waits until the state shows all that was committed before the call.
func (r *Replica) CatchUp(ctx context.Context) (err error) {
	var index uint64
	switch {
	case r.group.Raft.Cold(), r.group.Raft.Dormant() != nil:
		return op.Unavailable("the replica has no state in memory")
	case r.group.Raft.Leads():
		index, err = r.group.Raft.AwaitReadIndex(ctx)
	default:
		index, err = r.askIndex(ctx, r.group.ServingLeader())
	}
	if err != nil {
		return err
	}
	r.askToAnnounce(ctx)
	return r.group.FSM.Wait(ctx, index)
}

// awaitReached waits until the replica has applied an index, or would have if it were warm.
func (r *Replica) awaitReached(ctx context.Context, index uint64) error {
	for try := 0; r.group.Raft.Cold(); try++ {
		if r.group.Raft.Reached() >= index {
			return nil
		}
		if err := timing.Retries.Pause(ctx, try); err != nil {
			return err
		}
	}
	return r.group.FSM.Wait(ctx, index)
}

// askIndex asks the leader, on another node, for its read index.
func (r *Replica) askIndex(ctx context.Context, leader string) (uint64, error) {
	if leader == "" {
		return 0, op.Unavailable("%s", r.group.Health.Trouble(r.group.ID))
	}
	latest, _, err := askLatest(ctx, r.group.Peers, leader, newQuestion(r.group.ID, r), nil)
	if err != nil {
		return latest.Index, err
	}
	return latest.Index, nil
}
