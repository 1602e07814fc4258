package consensus

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/placement"
)

// TestAReplicaThatMissedAChangeVotesForTheNewMember: n4 replaces a follower while the other one is away. Then the leader dies.
// The two that are left are a majority, and only n4 has all entries.
func TestAReplicaThatMissedAChangeVotesForTheNewMember(t *testing.T) {
	for _, seen := range []bool{false, true} {
		t.Run(fmt.Sprint("knows it without a vote: ", seen), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				g := newTrio(t, nil)
				defer g.close()
				leader, followers := g.leader()
				behind, replaced := followers[0].node, followers[1].node
				if !seen {
					g.stop(behind)
				}
				g.join("n4")
				n4 := membersOn("n4").Voters[0]
				time.Sleep(leaseWait)
				err := leader.Admit(t.Context(), Member{n4, false})
				time.Sleep(leaseWait)
				if seen {
					g.stop(behind)
				}
				err = errors.Join(err, leader.Admit(t.Context(), Member{n4, true}))
				time.Sleep(leaseWait)
				if err = errors.Join(err, leader.Expel(t.Context(), membersOn(replaced).Voters[0])); err != nil {
					t.Fatal(err)
				}
				g.stop(replaced)
				g.stop(leader.node)
				g.start(behind)

				g.nodes = []string{behind, "n4"}
				if next, _ := g.leader(); next.node != "n4" {
					t.Errorf("%s leads", next.node)
				}
			})
		})
	}
}

// TestAGroupGoesOnIfItsLeaderDiesWhileItRemovesAVoter: the entry has not reached the follower that is to stay.
func TestAGroupGoesOnIfItsLeaderDiesWhileItRemovesAVoter(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		leader, followers := g.leader()
		stays, leaves := followers[0].node, followers[1].node
		time.Sleep(leaseWait)
		g.stop(stays)
		if err := leader.Expel(t.Context(), membersOn(leaves).Voters[0]); err == nil || len(leader.Voters()) != 2 {
			t.Fatalf("%v vote, err %v; want a change that is not committed", leader.Voters(), err)
		}
		g.stop(leader.node)
		g.start(stays)
		g.nodes = []string{stays, leaves}
		g.leader()
	})
}

// TestARemovedReplicaDisturbsNobody, although it does not know that it was removed, and skips the pre-vote.
func TestARemovedReplicaDisturbsNobody(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		leader, followers := g.leader()
		removed, term := followers[0].node, leader.Term()
		g.stop(removed)
		time.Sleep(leaseWait)
		if err := leader.Expel(t.Context(), placement.Replica{Node: removed, Generation: 1}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // the leader's last try to tell it fails
		g.start(removed)
		for range 3 {
			g.replicas[removed].startElection()
			time.Sleep(10 * time.Second)
		}
		if r := g.replicas[removed]; r.Term() <= term || r.raft.State() == raft.Leader {
			t.Errorf("the removed replica is a %v in term %d, want it to lose elections after term %d", r.raft.State(), r.Term(), term)
		}
		if !leader.Leads() || leader.Term() != term {
			t.Errorf("the leader of term %d is a %v in term %d", term, leader.raft.State(), leader.Term())
		}
	})
}
