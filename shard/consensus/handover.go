package consensus

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/tasks"
)

// HandOver makes the voter on another node the leader. It tries this once per target and term. If
// the first try hangs in Raft, a second one would make Raft refuse all entries.
func (r *Replica) HandOver(ctx context.Context, node string) error {
	term := r.readyTerm()
	if term == 0 {
		return ErrNotLeader
	}
	voters := r.voters()
	i := slices.IndexFunc(voters, func(s raft.Server) bool { return nodeOf(s.ID) == node })
	if i < 0 {
		return fmt.Errorf("node %s has no vote in group %d", node, r.group)
	}
	to := voters[i]
	r.mu.Lock()
	maps.DeleteFunc(r.handed, func(_ raft.ServerID, last uint64) bool { return last != term })
	tried := r.handed[to.ID] == term
	r.handed[to.ID] = term
	r.mu.Unlock()
	if tried {
		return fmt.Errorf("a handover of group %d to %s was already tried in this term", r.group, to.ID)
	}
	failed, err := tasks.Await(ctx, &r.calls, func() error {
		return r.raft.LeadershipTransferToServer(to.ID, to.Address).Error()
	})
	return errors.Join(failed, err)
}

// rolePeriod is how often AwaitRole checks whether the replica is ready to lead.
const rolePeriod = 20 * time.Millisecond

// AwaitRole reports whether this replica leads. If it has just won an election, it waits until it
// is ready, or until ctx ends.
func (r *Replica) AwaitRole(ctx context.Context) (leads bool, err error) {
	for {
		if _, leads := r.leads(); !leads || r.Leads() {
			return leads, nil
		}
		if !tasks.Pause(ctx, rolePeriod) {
			return false, ctx.Err()
		}
	}
}
