package placement_test

import (
	"slices"
	"testing"

	"github.com/ringraft/ringraft/placement"
)

// TestNodesLeaveOnlyIfOthersHaveRoom: the refusal says what is missing.
func TestNodesLeaveOnlyIfOthersHaveRoom(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		nodes   int
		memory  int64
		refusal string
	}{
		{6, 40 * gib, ""},
		{6, 0, ""}, // nobody knows
		{3, 0, "no other node can take its replicas"},
		{6, 23 * gib, "the other nodes have no room for its 16.0 GiB: they fill at most 85 % of --memory"},
	} {
		f := newFleet(t, tc.nodes, 12, 32*gib)
		for id := range f.Memory {
			f.Memory[id] = tc.memory
		}
		moves, err := placement.NewPlanner(f.Map, f.Report).Vacate("n000", placement.Leaving)
		if tc.refusal != "" {
			wantRefusal(t, err, "node", tc.refusal)
		} else if left := len(f.Replicas("n000")); err != nil || len(moves) < left || left == 0 {
			t.Errorf("%d nodes: %d moves for %d replicas, %v", tc.nodes, len(moves), left, err)
		}
	}
}

// TestSilentNodesAreReplacedUnlessTheNetworkIsTheCause.
func TestSilentNodesAreReplacedUnlessTheNetworkIsTheCause(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		silent  []int
		refusal string
	}{
		{[]int{0}, ""},
		{[]int{0, 3}, ""},
		{[]int{0, 1, 2}, "has no majority without it"},
		{[]int{0, 3, 6}, "all 3 nodes of zone a are silent"},
		{[]int{0, 1, 2, 3}, "more than a third"},
	} {
		f := newFleet(t, 9, 12, 32*gib)
		f.silence(tc.silent...)
		if err := placement.NewPlanner(f.Map, f.Report).CheckSilent("n000"); tc.refusal != "" {
			wantRefusal(t, err, "node", tc.refusal)
		} else if err != nil {
			t.Error(err)
		}
	}
}

// TestRisksOfChanges: groups without a replica to spare, and nodes that cannot take any.
func TestRisksOfChanges(t *testing.T) {
	t.Parallel()
	m, err := placement.New("c", []placement.Node{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}, {ID: "n4"}}, 1, 3, placement.Settings{})
	if err != nil {
		t.Fatal(err)
	}
	in := m.Groups[0].Replicas
	out := slices.IndexFunc(m.Nodes, func(n placement.Node) bool { _, in := m.Groups[0].Member(n.ID); return !in })
	to := m.Nodes[out].ID
	changes := []placement.Proposal{{Group: 1, Change: placement.Change{Add: placement.Replica{Node: to}, Drop: &in[0]}}}
	for _, tc := range []struct {
		silent []string
		want   []string
	}{
		{nil, nil},
		{[]string{in[0].Node}, []string{"no writes if one more node fails before the end: groups 1"}},
		{[]string{in[0].Node, in[1].Node}, []string{"no majority, so no change until that is fixed: groups 1"}},
		{[]string{to}, []string{"not ready for replicas now, see ringraft cluster status: " + to}},
	} {
		r := placement.Report{Silent: map[string]bool{}}
		for _, node := range tc.silent {
			r.Silent[node] = true
		}
		if got := placement.NewPlanner(m, r).Risks(changes); !slices.Equal(got, tc.want) {
			t.Errorf("%v are silent: %q, want %q", tc.silent, got, tc.want)
		}
	}
}
