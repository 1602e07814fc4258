package admin

import (
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// TestLoadIsThatSinceTheLastLook, also of a node that has started again.
func TestLoadIsThatSinceTheLastLook(t *testing.T) {
	t.Parallel()
	now := clusterop.NodeStatus{Node: "n1", State: "up", Requests: []int64{0, 100, 10, 0, 1}, Replicas: []clusterop.ReplicaStatus{
		{Group: 0, Role: "leader"}, {Group: 1, Role: "leader", Keys: 5, MemoryHeld: 100}, {Group: 2, Role: "follower", Keys: 7, MemoryHeld: 200},
	}}
	for _, tt := range []struct {
		before []int64
		want   nodeLoad
	}{
		{nil, nodeLoad{Rate: 55.5, Median: 2, P99: 4}},
		{[]int64{0, 100}, nodeLoad{Rate: 5.5, Median: 4, P99: 16}},
		{now.Requests, nodeLoad{}},
		{[]int64{9, 900, 90, 9, 9}, nodeLoad{}},
	} {
		tt.want.ID, tt.want.State, tt.want.Leads, tt.want.Keys, tt.want.Memory = "n1", "up", 1, 5, 300
		if got := newNodeLoad(now, tt.before, 2); got != tt.want {
			t.Errorf("after %v: %+v, want %+v", tt.before, got, tt.want)
		}
	}
}

func TestTopPrintsEachNode(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	var doc topDocument
	s.Run(t, "top", "-o", "json").Parse(t, &doc)
	if len(doc.Nodes) != 1 || doc.Nodes[0].State != "up" || doc.Nodes[0].Leads != 4 {
		t.Errorf("%+v", doc)
	}
}
