package health

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

// TestSettledMeansThatNothingMovesSoon.
func TestSettledMeansThatNothingMovesSoon(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change func(m *placement.Map, nodes []clusterop.NodeStatus)
		want   bool
	}{
		"all is well": {func(*placement.Map, []clusterop.NodeStatus) {}, true},
		"a node stops for a moment": {func(_ *placement.Map, n []clusterop.NodeStatus) {
			n[2] = clusterop.NodeStatus{Node: "n3", State: StateDown}
		}, true},
		"a silent node is replaced": {func(_ *placement.Map, n []clusterop.NodeStatus) {
			n[0].Silent = []clusterop.Silence{{Node: "n3", Left: 5}}
		}, false},
		"a silent node is not replaced": {func(_ *placement.Map, n []clusterop.NodeStatus) {
			n[0].Silent = []clusterop.Silence{{Node: "n3", Kept: "x"}}
		}, true},
		"a replica moves":             {func(m *placement.Map, _ []clusterop.NodeStatus) { m.Groups[0].Change = &placement.Change{ID: 1} }, false},
		"there are to be more groups": {func(m *placement.Map, _ []clusterop.NodeStatus) { m.Wanted = 3 }, false},
		"a replica is in quarantine":  {func(_ *placement.Map, n []clusterop.NodeStatus) { n[1].Replicas[1].Role = RoleQuarantined }, false},
		"a node is leaving":           {func(m *placement.Map, _ []clusterop.NodeStatus) { m.Nodes[1].State = placement.Leaving }, false},
		"data is lost":                {func(m *placement.Map, _ []clusterop.NodeStatus) { m.Nodes[1].Joined = 2 }, false},
		"a new node is empty": {func(m *placement.Map, _ []clusterop.NodeStatus) {
			m.Nodes = append(m.Nodes, placement.Node{ID: "n4"})
		}, false},
		"a leaving node still decides": {func(m *placement.Map, _ []clusterop.NodeStatus) {
			m.Nodes = append(m.Nodes, placement.Node{ID: "n4", State: placement.Leaving})
			m.Deciders = []string{"n4"}
		}, false},
		"a leaving node is empty": {func(m *placement.Map, _ []clusterop.NodeStatus) {
			m.Nodes = append(m.Nodes, placement.Node{ID: "n4", State: placement.Leaving})
		}, true},
		"a node lacks the newest map":    {func(_ *placement.Map, n []clusterop.NodeStatus) { n[1].Replicas[0].Applied-- }, false},
		"nobody can tell the newest map": {func(_ *placement.Map, n []clusterop.NodeStatus) { n[0].Replicas[0].Role = consensus.Candidate }, false},
	} {
		m, nodes := healthyCluster(t)
		test.change(&m, nodes)
		if got := Settled(m, nodes); got != test.want {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}

// TestNoReplicaIsReplacedWithoutAMajority. Replacing a replica deletes its data. If most replicas are in quarantine, the group can
// only be recovered from that data.
func TestNoReplicaIsReplacedWithoutAMajority(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		roles   []string
		changes int
	}{
		{[]string{RoleLeader, RoleFollower, RoleOutdated}, 1},
		{[]string{RoleFollower, RoleOutdated, RoleOutdated}, 0},
		{[]string{RoleOutdated, RoleOutdated, RoleOutdated}, 0},
		{[]string{RoleQuarantined, RoleFollower, RoleQuarantined}, 0},
		{[]string{RoleOutdated, RoleLeader, RoleQuarantined, RoleFollower, RoleFollower}, 1},
		{[]string{RoleOutdated, RoleFollower, RoleQuarantined, RoleFollower, RoleOutdated}, 0},
	} {
		var nodes []placement.Node
		var answers []clusterop.NodeStatus
		for i, role := range c.roles {
			id := fmt.Sprint("n", i+1)
			nodes = append(nodes, placement.Node{ID: id})
			answers = append(answers, clusterop.NodeStatus{Node: id, State: StateUp, Replicas: []clusterop.ReplicaStatus{{Group: 1, Role: role}}})
		}
		m, err := placement.New("c", nodes, 1, len(nodes), placement.Settings{})
		if err != nil {
			t.Fatal(err)
		}
		if next := placement.NewPlanner(m, NewReport(answers)).Next(); len(next) != c.changes {
			t.Errorf("%v: want %d changes, got %+v", c.roles, c.changes, next)
		}
	}
}
