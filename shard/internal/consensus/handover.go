package consensus

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/backoff"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// handOverPause is the time between two handovers to one target in one term. While the first hangs in Raft, a second one would make Raft
// refuse all entries.
const handOverPause = 20 * time.Second

// handover is a try to transfer the leadership.
type handover struct {
	term uint64
	at   time.Time
}

// HandOver makes the voter on another node the leader. After a failure, it refuses that target for a while.
func (r *Replica) HandOver(ctx context.Context, node string) error {
	return r.leadership.handOver(ctx, node)
}

func (l *leadership) handOver(ctx context.Context, node string) error {
	term := l.actingTerm()
	if term == 0 {
		return ErrNotLeader
	}
	voters := l.voters()
	i := slices.IndexFunc(voters, func(s raft.Server) bool { return nodeOf(s.ID) == node })
	if i < 0 {
		return fmt.Errorf("node %s has no vote in group %d", node, l.group)
	}
	to := voters[i]
	l.mu.Lock()
	maps.DeleteFunc(l.handed, func(_ raft.ServerID, last handover) bool {
		return last.term != term || time.Since(last.at) > handOverPause
	})
	_, tried := l.handed[to.ID]
	if !tried {
		l.handed[to.ID] = handover{term, time.Now()}
	}
	l.mu.Unlock()
	if tried {
		return fmt.Errorf("a handover of group %d to %s was already tried in the last %v", l.group, to.ID, handOverPause)
	}
	failed, err := tasks.Await(ctx, &l.calls, func() error {
		l.deposition.yielded.Store(term)
		err := l.raft.LeadershipTransferToServer(to.ID, to.Address).Error()
		if err != nil && !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			l.deposition.yielded.Store(0)
		}
		return err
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

// successorPauses are the pauses of AwaitSuccessor.
var successorPauses = backoff.Backoff{Min: 250 * time.Microsecond, Max: 20 * time.Millisecond}

// AwaitSuccessor returns the first of some nodes that has this leader's whole log, and that suits. A handover to any other one may time
// out. It returns "" when ctx ends, or this replica does not lead any more.
func (r *Replica) AwaitSuccessor(ctx context.Context, nodes []string, suits func(ctx context.Context, node string) bool) string {
	for try := 0; r.leadership.actingTerm() != 0; try++ {
		for _, node := range nodes {
			if r.hasWholeLog(node) && suits(ctx, node) {
				return node
			}
		}
		if successorPauses.Pause(ctx, try) != nil {
			break
		}
	}
	return ""
}

func (r *Replica) hasWholeLog(node string) bool {
	term := r.Term()
	end := r.raft.LastIndex()
	h := r.holders
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.term == term && h.countLocked(end, []string{node}) > 0
}
