package health

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// witnessedCluster is healthyCluster with n3 as a witness.
func witnessedCluster(t *testing.T) (placement.Map, []clusterop.NodeStatus) {
	t.Helper()
	m, nodes := healthyCluster(t)
	m.Nodes[2].Witness = true
	nodes[2].Witness = true
	for i := range m.Groups {
		m.Groups[i].Cold = []string{"n3"}
		nodes[2].Replicas[i+1] = clusterop.ReplicaStatus{Group: m.Groups[i].ID, Role: RoleFollower, Cold: true, Commit: 5000, Stored: 5000}
	}
	return m, nodes
}

func TestDiagnosisKnowsColdReplicas(t *testing.T) {
	t.Parallel()
	down := func(s *clusterop.NodeStatus) { *s = clusterop.NodeStatus{Node: s.Node, State: StateDown} }
	for name, test := range map[string]struct {
		change func(m placement.Map, n []clusterop.NodeStatus)
		want   []string // the summary, and the other problems
		needed []uint64 // the groups for which n1 must not stop
	}{
		"a witness keeps up":  {func(placement.Map, []clusterop.NodeStatus) {}, []string{"healthy: 3 nodes (1 witness), 2 groups"}, nil},
		"the witness is down": {func(_ placement.Map, n []clusterop.NodeStatus) { down(&n[2]) }, []string{"degraded: n3 does not answer"}, []uint64{0, 1, 2}},
		"the witness is behind": {
			func(_ placement.Map, n []clusterop.NodeStatus) { n[2].Replicas[1].Stored = 9 },
			[]string{"degraded: n3 has not caught up with group 1"}, []uint64{1},
		},
		"a data node is down": {
			func(_ placement.Map, n []clusterop.NodeStatus) { down(&n[1]) },
			[]string{"degraded: n2 does not answer", "groups 1 and 2 have only one copy in memory, on n1: "}, []uint64{0, 1, 2},
		},
		"the second copy is waking": {
			func(_ placement.Map, n []clusterop.NodeStatus) {
				n[1].Replicas[1] = clusterop.ReplicaStatus{Group: 1, Role: RoleFollower, Waking: true, Stored: 5000}
			},
			[]string{"degraded: group 1 has only one copy in memory, on n1: ", "n2 has not loaded group 1 into memory yet: "}, []uint64{1},
		},
		"a third copy does not wake": {
			func(m placement.Map, _ []clusterop.NodeStatus) { m.Groups[1].Cold = nil },
			[]string{"degraded: n3 has not loaded group 2 into memory yet: "}, nil,
		},
		"only the witness has the newest entries": {
			func(_ placement.Map, n []clusterop.NodeStatus) {
				down(&n[0])
				n[1].Replicas[0].Role = RoleLeader
				n[1].Replicas[1].Applied = 9
			},
			[]string{"unavailable: group 2 has no leader", "group 1 has no current copy in memory: writes pause until n2 has loaded", "n1 does not answer"}, []uint64{1, 2},
		},
		"a data node is down, and the witness stores nothing": {
			func(_ placement.Map, n []clusterop.NodeStatus) {
				down(&n[1])
				n[2].State = StateFull
				n[2].Replicas[1].Reason = "its last write failed"
			},
			[]string{"unavailable: disk full on n3", "the last write to disk failed on n3", "n2 does not answer", "groups 1 and 2 have only one copy"}, []uint64{0, 1, 2},
		},
		"the leader is full, and the other data node stores nothing": {
			func(_ placement.Map, n []clusterop.NodeStatus) {
				n[0].State = StateFull
				n[1].Replicas[1].Reason = "its last write failed"
			},
			[]string{"unavailable: disk full on n1", "the last write to disk failed on n2"}, []uint64{1},
		},
		"only the witness has disk space": {
			func(_ placement.Map, n []clusterop.NodeStatus) { n[0].State, n[1].State = StateFull, StateFull },
			[]string{"unavailable: disk full on n1 and n2"}, []uint64{0, 1, 2},
		},
	} {
		m, nodes := witnessedCluster(t)
		test.change(m, nodes)
		h := Diagnose(m, nodes)
		got := []string{h.String()}
		for _, p := range h.Problems[min(1, len(h.Problems)):] {
			got = append(got, p.String())
		}
		if !slices.EqualFunc(got, test.want, strings.HasPrefix) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
		if needed := groupsNeeding("n1", m, nodes); !slices.Equal(needed, test.needed) {
			t.Errorf("%s: groups %v need n1, want %v", name, needed, test.needed)
		}
	}
}

func TestAClusterIsNotSettledWhileRolesChange(t *testing.T) {
	t.Parallel()
	m, nodes := witnessedCluster(t)
	if !rolesFollowed(m, nodes) {
		t.Error("a cold witness does not follow the map")
	}
	nodes[1].Replicas[1].Waking = true
	if Settled(m, nodes) {
		t.Error("settled while a replica is waking")
	}
}
