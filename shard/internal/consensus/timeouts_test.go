package consensus

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// lateVotes delays the answers to requests for votes. The candidate's own disk gives no hint of that.
type lateVotes struct{ raft.Transport }

func (l lateVotes) RequestVote(id raft.ServerID, addr raft.ServerAddress, request *raft.RequestVoteRequest, answer *raft.RequestVoteResponse) error {
	defer time.Sleep(4 * time.Second)
	return l.Transport.RequestVote(id, addr, request, answer)
}

func TestTimeoutsGrowUntilAnElectionSucceeds(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, func(tr raft.Transport) raft.Transport { return lateVotes{tr} })
		defer g.close()
		g.leader()
		for id, r := range g.replicas {
			if got, want := r.raft.ReloadableConfig().ElectionTimeout, raftTimeout(testHeartbeat); got != want {
				t.Errorf("after the election, the timeout of %s is %v, want %v", id, got, want)
			}
		}
	})
}

func TestALeaderWithoutAMajorityStepsDownInItsTerm(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		leader, followers := g.leader()
		term := leader.Term()
		g.fabric.Isolate(followers[0].node)
		time.Sleep(time.Minute)
		if !leader.Leads() {
			t.Fatal("the leader has stepped down, although it hears a majority")
		}
		g.fabric.Isolate(followers[1].node)
		time.Sleep(testHeartbeat + Beat(testHeartbeat))
		if leader.Leads() || leader.Leader() != "" || leader.Term() != term {
			t.Errorf("it names %q in term %d, want nobody in term %d", leader.Leader(), leader.Term(), term)
		}
	})
}
