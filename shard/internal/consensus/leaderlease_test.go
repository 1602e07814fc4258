package consensus

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

func TestALeaderAsksOnlyTheVotersThatItNeeds(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		leader, followers := g.leader()
		const quick, slow, silent, refuses = time.Millisecond, 2 * time.Millisecond, time.Hour, 0
		for _, step := range []struct {
			name   string
			delays [2]time.Duration
			calls  int32
			leased bool
		}{
			{"the first lease", [2]time.Duration{quick, slow}, 2, true},
			{"a renewal", [2]time.Duration{quick, silent}, 1, true},
			{"its voter is silent", [2]time.Duration{silent, slow}, 2, true},
			{"and stays so", [2]time.Duration{silent, slow}, 1, true},
			{"its voter refuses", [2]time.Duration{quick, refuses}, 2, true},
			{"no majority", [2]time.Duration{refuses, silent}, 2, false},
		} {
			var calls atomic.Int32
			delays := map[string]time.Duration{followers[0].node: step.delays[0], followers[1].node: step.delays[1]}
			leader.host.cfg.Confirm = func(ctx context.Context, node string, _ []Claim) []bool {
				calls.Add(1)
				answered := tasks.Pause(ctx, delays[node])
				return []bool{answered && delays[node] != refuses}
			}
			leader.leases.own.drop()
			leader.host.getLeases([]*readLeases{leader.leases})
			leased := !leader.leases.own.last().at.IsZero()
			if calls.Load() != step.calls || leased != step.leased {
				t.Errorf("%s: %d calls, lease %t; want %d, %t", step.name, calls.Load(), leased, step.calls, step.leased)
			}
		}
	})
}
