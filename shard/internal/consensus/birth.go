package consensus

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/sys/backoff"
	"github.com/ringraft/ringraft/placement"
)

// birthPauses are the pauses between checks whether all replicas of a new group run.
var birthPauses = backoff.Backoff{Min: time.Millisecond, Max: 50 * time.Millisecond}

// electFirst gives a new group its first leader without delay. Normally a replica waits for
// heartbeats before it starts an election. But a new group has no leader that could send them, and
// neither has a group with a single voter. So the first voter starts an election as soon as all
// replicas can vote. If one is missing, the group elects a leader in the normal way.
func (h *Host) electFirst(r *Replica, voters []placement.Replica) {
	ctx, cancel := context.WithTimeout(h.ctx, h.cfg.Heartbeat)
	defer cancel()
	for try := 0; !h.inTermOf(ctx, r, voters); try++ {
		if birthPauses.Pause(ctx, try) != nil {
			return
		}
	}
	if r.mayReplace("") {
		r.startElection()
	}
}

// inTermOf reports whether all voters are running, and in the same term as r.
func (h *Host) inTermOf(ctx context.Context, r *Replica, voters []placement.Replica) bool {
	for _, v := range voters {
		if v.Node != r.node && !h.confirms(ctx, v.Node, Claim{r.group, r.Term()}) {
			return false
		}
	}
	return true
}
