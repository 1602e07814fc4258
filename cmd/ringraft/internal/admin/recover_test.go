package admin

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

func TestRecoveryTakesTheMostCompleteReplicaAndNamesTheSilentOnes(t *testing.T) {
	t.Parallel()
	g := placement.Group{ID: 1, Replicas: []placement.Replica{{Node: "n1"}, {Node: "n2"}, {Node: "n3"}}}
	has := func(node, role string, applied uint64) clusterop.NodeStatus {
		return clusterop.NodeStatus{Node: node, State: "up", Replicas: []clusterop.ReplicaStatus{
			{Group: 0, Role: "follower", Applied: 99}, {Group: 1, Role: role, Applied: applied, Time: int64(applied) * 1000},
		}}
	}
	restarted := func(node string, term, index uint64) clusterop.NodeStatus { // it has applied nothing of its log
		return clusterop.NodeStatus{Node: node, State: "up", Replicas: []clusterop.ReplicaStatus{
			{Group: 1, Role: "candidate", Last: clusterop.LastEntry{Term: term, Index: index, Time: int64(index) * 1000}},
		}}
	}
	witness := func(node string, index uint64) clusterop.NodeStatus {
		s := restarted(node, 0, index)
		s.Witness = true
		return s
	}
	down := func(node string) clusterop.NodeStatus { return clusterop.NodeStatus{Node: node, State: "down"} }
	for _, test := range []struct {
		answers []clusterop.NodeStatus
		want    string // empty if there is nothing to recover
	}{
		{[]clusterop.NodeStatus{has("n1", "outdated", 5), has("n2", "outdated", 7), has("n3", "quarantined", 9), down("n4")}, "group 1 can recover from n2, as it was at 1970-01-01 00:00:07 UTC"},
		{[]clusterop.NodeStatus{has("n1", "starting", 0), down("n2"), has("n3", "outdated", 5)}, "group 1 can recover from n3, as it was at 1970-01-01 00:00:05 UTC (no answer from n1, n2)"},
		{[]clusterop.NodeStatus{has("n1", "outdated", 5), restarted("n2", 0, 8), has("n3", "outdated", 6)}, "group 1 can recover from n2, as it was at 1970-01-01 00:00:08 UTC"},
		{[]clusterop.NodeStatus{has("n1", "outdated", 5), restarted("n2", 2, 4), has("n3", "outdated", 6)}, "group 1 can recover from n2, as it was at 1970-01-01 00:00:04 UTC"},
		{[]clusterop.NodeStatus{restarted("n1", 0, 0), has("n2", "quarantined", 9), has("n3", "quarantined", 9)}, "group 1 can recover from n1, without any write"},
		{[]clusterop.NodeStatus{witness("n1", 5), has("n2", "outdated", 5), has("n3", "outdated", 4)}, "group 1 can recover from n2, as it was at 1970-01-01 00:00:05 UTC"},
		{[]clusterop.NodeStatus{witness("n1", 6), has("n2", "outdated", 5), has("n3", "outdated", 4)}, "group 1 can recover from n1, as it was at 1970-01-01 00:00:06 UTC, once that runs without --witness"},
		{[]clusterop.NodeStatus{has("n1", "starting", 0), down("n2"), down("n3")}, ""},
		{[]clusterop.NodeStatus{has("n1", "starting", 0), has("n2", "candidate", 5), down("n3")}, ""},
	} {
		got := ""
		if m, lost := minorityOf(g, test.answers); lost {
			got = m.String()
		}
		if got != test.want {
			t.Errorf("%+v: %q, want %q", test.answers, got, test.want)
		}
	}
}
