package consensus

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/placement"
)

// TestAVoterStaysWhileTheOthersAreNoMajority: without it, the group could never commit anything again.
func TestAVoterStaysWhileTheOthersAreNoMajority(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		leader, followers := g.leader()
		time.Sleep(leaseWait)
		silent, lives := followers[0].node, followers[1].node
		g.hosts[leader.node].cfg.Confirm = func(_ context.Context, node string, _ []Claim) []bool { return []bool{node != silent} }
		for _, test := range []struct {
			node string
			goes bool
		}{{lives, false}, {silent, true}} {
			err := leader.Expel(t.Context(), membersOn(test.node).Voters[0])
			if voters := leader.Voters(); (err == nil) != test.goes || (len(voters) == 2) != test.goes {
				t.Errorf("%s is removed: %v, and %v vote; want it to go: %t", test.node, err, voters, test.goes)
			}
		}
	})
}

// TestSettlingTakesTheWholeState: a few entries can have most of it, so it is not enough to lack few.
func TestSettlingTakesTheWholeState(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		r, _ := g.leader()
		has := r.Applied()
		for i, ask := range []struct {
			end  uint64 // of the leader's log
			want bool
		}{{has + 10, false}, {has + 10, false}, {has, true}, {has + 10, true}, {has + nearEnd + 1, false}, {has, true}, {has + nearEnd + 1, false}} {
			if got, err := r.Settle(ask.end); got != ask.want || err != nil {
				t.Errorf("call %d, with %d of %d entries: %v, %v", i, has, ask.end, got, err)
			}
		}
	})
}

// TestNobodyGetsALeaseBeforeItIsAMemberForSure: the next leader may not know of it, and would not wait for it.
func TestNobodyGetsALeaseBeforeItIsAMemberForSure(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		leader, followers := g.leader()
		time.Sleep(leaseWait)
		claim := []Claim{{Group: 1}}
		if got := g.hosts[leader.node].GrantLeases(t.Context(), followers[0].node, claim, 0); got[0] == 0 {
			t.Errorf("a member gets no lease")
		}
		for _, r := range followers {
			g.stop(r.node)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var admitting sync.WaitGroup
		admitting.Go(func() { _ = leader.Admit(ctx, Member{Replica: placement.Replica{Node: "n4", Generation: 2}}) }) // nobody else has it
		time.Sleep(time.Millisecond)
		if members := leader.Members(); len(members) != 4 || !leader.Leads() {
			t.Fatalf("%+v, leads: %t", members, leader.Leads())
		}
		if got := g.hosts[leader.node].GrantLeases(t.Context(), "n4", claim, 0); got[0] != 0 {
			t.Errorf("it has a lease from index %d on", got[0])
		}
		cancel()
		admitting.Wait()
	})
}

// TestAllAgreeOnTheMembersAfterTheLeadersDiskFailedAtAChange: Raft uses a new configuration even if it could not store the entry.
func TestAllAgreeOnTheMembersAfterTheLeadersDiskFailedAtAChange(t *testing.T) {
	for name, isolated := range map[string]bool{"connected": false, "isolated": true} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				g := newTrio(t, nil)
				defer g.close()
				old, _ := g.leader()
				time.Sleep(leaseWait)
				if isolated {
					g.fabric.Isolate(old.node)
				}
				g.disks[old.node].onLog(func() error { return errors.New("input/output error") })
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				err := old.Admit(ctx, Member{Replica: placement.Replica{Node: "n4", Generation: 2}})
				if err == nil || errors.Is(err, ErrTooSoon) {
					t.Fatalf("the change returns %v, want a failure", err)
				}
				time.Sleep(time.Minute)
				if old.Leads() {
					t.Error("the replica leads without a disk")
				}
				g.disks[old.node].onLog(nil)
				g.fabric.HealAll()
				time.Sleep(time.Minute)
				leader, followers := g.leader()
				for _, r := range followers {
					if !slices.Equal(r.Members(), leader.Members()) {
						t.Errorf("%s has the members %v, and its leader %v", r.node, r.Members(), leader.Members())
					}
				}
			})
		})
	}
}
