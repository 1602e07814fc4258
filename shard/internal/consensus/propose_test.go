package consensus

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestOutcomesOfRaftErrors(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		err     error
		want    error
		refused bool
	}{
		{raft.ErrNotLeader, ErrNotLeader, true},
		{raft.ErrEnqueueTimeout, ErrBusy, true},
		{raft.ErrLeadershipTransferInProgress, ErrTransfer, true},
		{raft.ErrLeadershipLost, ErrLeadershipLost, false},
		{raft.ErrRaftShutdown, ErrUnknown, false},
		{raft.ErrAbortedByRestore, ErrUnknown, false},
		{errors.New("write log: no space left on device"), ErrUnknown, false},
	} {
		if got := errorOf(tc.err); !errors.Is(got, tc.want) || Refused(got) != tc.refused {
			t.Errorf("%v: got %v, refused: %v; want %v, %v", tc.err, got, Refused(got), tc.want, tc.refused)
		}
	}
}

func TestTransferRefusalsThatLastAreNoticed(t *testing.T) {
	t.Parallel()
	var f refusals
	for range 2 { // what was found before an entry went through does not count
		f.note(raft.ErrLeadershipTransferInProgress)
		for look := range 4 {
			if stuck := f.stuck(3); stuck != (look == 3) {
				t.Errorf("look %d: stuck is %v", look, stuck)
			}
			f.note(raft.ErrLeadershipTransferInProgress)
		}
		f.note(nil)
		if f.stuck(3) {
			t.Error("stuck after an entry went through")
		}
	}
}

func TestAReplicaThatHasHandedOverIsNotStuck(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, func(tr raft.Transport) raft.Transport { return tr })
		defer g.close()
		leader, _ := g.leader()
		leader.refusals.note(raft.ErrLeadershipTransferInProgress)
		if !leader.Stuck(0) {
			t.Error("a leader that refuses entries is not stuck")
		}
		to := "n1"
		if leader.Leader() == to {
			to = "n2"
		}
		if err := leader.HandOver(t.Context(), to); err != nil {
			t.Fatal(err)
		}
		if leader.Stuck(0) {
			t.Error("it is stuck as a follower")
		}
	})
}
