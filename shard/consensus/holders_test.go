package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/bubble"
)

// TestNobodyShowsAnEntryThatAHolderLacks: one follower has a lease and gets no entries. The other one has
// them, and hears from later entries that the first is committed. Neither it nor the leader may apply one
// before the lease has ended.
func TestNobodyShowsAnEntryThatAHolderLacks(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		leader, followers := g.leader()
		time.Sleep(time.Second) // all know what is committed
		deaf, hears := followers[0], followers[1]
		g.fabric.CutOneWay(leader.node, deaf.node)
		if !leader.holders.grant(leader.Term(), deaf.node, 0) {
			t.Fatal("no lease")
		}
		before := leader.Applied()
		for range 20 {
			leader.Propose([]byte("x"), func(Result) {})
			time.Sleep(4 * time.Millisecond)
			if leader.Applied() != before || hears.Applied() != before {
				t.Fatalf("applied are %d at the leader and %d at the follower; both must wait at %d", leader.Applied(), hears.Applied(), before)
			}
		}
		time.Sleep(leaseWait)
		synctest.Wait()
		if leader.Applied() != before+20 {
			t.Errorf("applied after the lease: %d, want %d", leader.Applied(), before+20)
		}
	})
}
