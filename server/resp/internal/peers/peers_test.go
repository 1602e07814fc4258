package peers

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	roundTrip = time.Millisecond
	slowTrip  = 200 * time.Millisecond
)

// testNetwork is the network of n1. Node n2 leads group 2, and n3 leads group 3.
type testNetwork struct {
	trips sync.Map // time.Duration by node
	calls atomic.Int64
}

func (n *testNetwork) Others() []string         { return []string{"n2", "n3"} }
func (n *testNetwork) Reachable(string) bool    { return true }
func (n *testNetwork) Connection(string) uint64 { return 0 }

func (n *testNetwork) Tell(ctx context.Context, node string, _ []byte) ([]byte, error) {
	n.calls.Add(1)
	trip, _ := n.trips.LoadOrStore(node, roundTrip)
	tasks.Pause(ctx, trip.(time.Duration))
	return nil, ctx.Err()
}

func (n *testNetwork) status(ctx context.Context, node string) clusterop.NodeStatus {
	status := clusterop.NodeStatus{Node: node, Time: time.Now().UnixMicro()}
	if node == "n1" {
		return status
	}
	if _, err := n.Tell(ctx, node, nil); err == nil {
		status.Replicas = []clusterop.ReplicaStatus{{Group: uint64(node[1] - '0'), Role: "leader"}}
	}
	return status
}

func withSet(t *testing.T, test func(*testing.T, *testNetwork, *Set)) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		network := new(testNetwork)
		set := New(network)
		defer set.Close()
		test(t, network, set)
	})
}

func wantTime(t *testing.T, want time.Duration, action func()) {
	t.Helper()
	began := time.Now()
	action()
	if took := time.Since(began); took != want {
		t.Errorf("it took %v, want %v", took, want)
	}
}

func TestASlowNodeIsAwaitedOnceUntilItRecovers(t *testing.T) {
	withSet(t, func(t *testing.T, network *testNetwork, set *Set) {
		broadcast := func() { NewCalls(set, 1).Broadcast(t.Context(), nil) }
		for _, trip := range []time.Duration{slowTrip, time.Hour} {
			network.trips.Store("n2", trip)
			wantTime(t, Patience, broadcast)
			for range 5 {
				wantTime(t, roundTrip, broadcast)
				time.Sleep(7 * time.Second)
			}
			network.trips.Store("n2", 2*roundTrip)
			time.Sleep(callTimeout + 2*Probation)
			wantTime(t, 2*roundTrip, broadcast)
		}
	})
}

func TestANodeWaitsIfAllOthersAreSlow(t *testing.T) {
	withSet(t, func(t *testing.T, network *testNetwork, set *Set) {
		network.trips.Store("n2", slowTrip)
		network.trips.Store("n3", slowTrip)
		broadcast := func() { NewCalls(set, 1).Broadcast(t.Context(), nil) }
		broadcast()
		wantTime(t, slowTrip, broadcast)
	})
}

func TestASilentNodeTakesNoRoomFromOthers(t *testing.T) {
	withSet(t, func(t *testing.T, network *testNetwork, set *Set) {
		network.trips.Store("n2", time.Hour)
		calls := NewCalls(set, 4)
		for range 50 {
			calls.Broadcast(t.Context(), nil)
		}
		if got := network.calls.Load(); got != 50+4 {
			t.Errorf("%d calls, want 50 to one node and 4 to the silent one", got)
		}
	})
}

func TestCallersShareStatusesThatAreYoungEnough(t *testing.T) {
	withSet(t, func(t *testing.T, network *testNetwork, set *Set) {
		survey := NewSurvey(set, "n1", network.status)
		ask := func() { survey.Statuses(t.Context(), StatusLife, nil) }
		var callers sync.WaitGroup
		for range 100 {
			callers.Go(ask)
		}
		time.Sleep(roundTrip / 2)
		now := time.Now().UnixMicro()
		for _, status := range survey.Statuses(t.Context(), 0, nil) {
			if status.Time < now {
				t.Errorf("the status of %s is from before the call", status.Node)
			}
		}
		callers.Wait()
		if got := network.calls.Load(); got != 4 {
			t.Errorf("%d calls, want two to each node", got)
		}
		for range 20 {
			time.Sleep(StatusLife / 4)
			wantTime(t, 0, ask)
		}
	})
}

func TestASurveyWaitsForASlowNodeOnlyIfItMayLead(t *testing.T) {
	withSet(t, func(t *testing.T, network *testNetwork, set *Set) {
		survey := NewSurvey(set, "n1", network.status)
		network.trips.Store("n2", slowTrip)
		wantTime(t, slowTrip, func() { survey.Statuses(t.Context(), 0, []uint64{2, 3}) })
		wantTime(t, roundTrip, func() {
			if first := FirstReplicas(survey.Statuses(t.Context(), 0, []uint64{3})); len(first) != 2 {
				t.Errorf("got %d groups, want the slow node's last status too", len(first))
			}
		})
	})
}

type largeNetwork struct {
	testNetwork
	others []string
}

func (n *largeNetwork) Others() []string { return n.others }

func TestProbesDoNotGrowWithTheSlowNodes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		network := new(largeNetwork)
		for i := range 50 {
			network.others = append(network.others, strconv.Itoa(i))
			network.trips.Store(strconv.Itoa(i), slowTrip)
		}
		set := New(network)
		defer set.Close()
		NewCalls(set, 1).Broadcast(t.Context(), nil)
		time.Sleep(time.Minute)
		network.calls.Store(0)
		time.Sleep(time.Minute)
		if probes := network.calls.Load(); probes > 600 || !set.Slow("7") {
			t.Errorf("%d probes in a minute, slow %t; want at most 600, and true", probes, set.Slow("7"))
		}
		network.trips.Clear()
		time.Sleep(10 * time.Second)
		if slices.ContainsFunc(network.others, set.Slow) {
			t.Error("a node still counts as slow")
		}
	})
}
