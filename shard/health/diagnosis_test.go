package health

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

// healthyCluster is a cluster of n1 to n3 with groups 1 and 2, which n1 leads, and in which all is well.
func healthyCluster(t *testing.T) (placement.Map, []clusterop.NodeStatus) {
	t.Helper()
	var members []placement.Node
	var nodes []clusterop.NodeStatus
	for _, id := range []string{"n1", "n2", "n3"} {
		members = append(members, placement.Node{ID: id, Incarnation: id, Native: id, Peer: id})
		s := clusterop.NodeStatus{Node: id, State: StateUp, Time: 1_000_000}
		for group := range uint64(3) {
			r := clusterop.ReplicaStatus{Group: group, Role: RoleFollower, Commit: 5000, Applied: 5000}
			if id == "n1" {
				r.Role = RoleLeader
			}
			s.Replicas = append(s.Replicas, r)
		}
		nodes = append(nodes, s)
	}
	m, err := placement.New("c", members, 2, 3, placement.Settings{MaxBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	return m, nodes
}

// TestDiagnosisSaysWhatIsWrongAndWhatToDo: the sentences are what people read, in the log, in the
// status and in errors.
func TestDiagnosisSaysWhatIsWrongAndWhatToDo(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change func(nodes []clusterop.NodeStatus)
		want   []string
	}{
		"all is well": {func([]clusterop.NodeStatus) {}, []string{"healthy: 3 nodes, 2 groups"}},
		"two nodes are down": {func(n []clusterop.NodeStatus) { stop(n, 1); stop(n, 2) }, []string{
			"unavailable: groups 1, 2 and meta have no majority: n2 and n3 do not answer; start them again",
		}},
		"one node is down": {func(n []clusterop.NodeStatus) { stop(n, 1) }, []string{
			"degraded: n2 does not answer; start it again",
		}},
		"a group elects": {func(n []clusterop.NodeStatus) { n[0].Replicas[2].Role = consensus.Candidate }, []string{
			"unavailable: group 2 has no leader: an election takes a second; if it lasts, read the logs of ",
		}},
		"all disks are full": {func(n []clusterop.NodeStatus) {
			for i := range n {
				n[i].State = StateFull
			}
		}, []string{"unavailable: disk full on n1, n2 and n3: free space there, or lower --min-free"}},
		"two disks are full": {func(n []clusterop.NodeStatus) { n[0].State, n[2].State = StateFull, StateFull }, []string{
			"degraded: disk full on n1 and n3: free space there, or lower --min-free",
		}},
		"a node is stopping": {func(n []clusterop.NodeStatus) { n[1].State = StateDraining }, []string{
			"degraded: n2 is stopping: stop no other node until it is back",
		}},
		"a follower does not hear its leader": {func(n []clusterop.NodeStatus) { n[1].Replicas[1].Role = consensus.Candidate }, []string{
			"degraded: n2 has not caught up with group 1 yet: stop no other node",
		}},
		"a node does not know of its replica": {func(n []clusterop.NodeStatus) {
			for i := range n {
				n[i].Replicas[2].Commit = 1
			}
			n[1].Replicas = n[1].Replicas[:2]
		}, []string{"degraded: n2 has not caught up with group 2 yet: stop no other node"}},
		"a node has no vote yet": {func(n []clusterop.NodeStatus) { n[0].Replicas[0].Voters = 2 }, []string{
			"degraded: the meta group has too few replicas: stop no node until they are copied; if there are too few nodes, add some, or lower the setting replicas",
		}},
		"a disk is slow": {func(n []clusterop.NodeStatus) { n[1].State = StateSlow }, []string{
			"degraded: disk slow on n2: other nodes lead until it has been healthy for a minute; check the disk",
		}},
		"a replica is in quarantine": {func(n []clusterop.NodeStatus) { n[2].Replicas[1].Role = RoleQuarantined }, []string{
			"degraded: group 1 has a replica in quarantine on n3: keep the other nodes running",
		}},
		"with that, another node is one too many": {func(n []clusterop.NodeStatus) {
			n[2].Replicas[1].Role = RoleQuarantined
			stop(n, 1)
		}, []string{
			"unavailable: group 1 has no majority: n2 does not answer; start it again",
			"group 1 has a replica in quarantine on n3: keep the other nodes running",
		}},
		"a write to disk failed": {func(n []clusterop.NodeStatus) { n[1].Replicas[0].Reason, n[1].Replicas[1].Reason = "EIO", "EIO" }, []string{
			"degraded: the last write to disk failed on n2: check the disk",
		}},
		"a replica is behind": {func(n []clusterop.NodeStatus) { n[1].Replicas[2].Applied = 1; n[1].Replicas[1].Role = RoleStarting }, []string{
			"degraded: n2 has not caught up with groups 1 and 2 yet: stop no other node",
		}},
		"a clock is ahead": {func(n []clusterop.NodeStatus) { n[2].Time += clockSkew }, []string{
			"degraded: the clock of n3 is 3 s ahead of that of n1: synchronize them with NTP",
		}},
		"a certificate ends soon": {func(n []clusterop.NodeStatus) { n[1].BadCertificate = true }, []string{
			"degraded: the certificate of n2 has expired or expires soon: issue a new one with ringraft cert node, and copy it there",
		}},
		"a node is down because of its certificate": {func(n []clusterop.NodeStatus) { stop(n, 1); n[1].BadCertificate = true }, []string{
			"degraded: the certificate of n2 has expired or expires soon: issue a new one",
		}},
		"clients open many connections": {func(n []clusterop.NodeStatus) { n[2].Clients = clusterop.Usage{Used: 81, Limit: 100} }, []string{
			"degraded: connection limit nearly reached on n3: look for connection leaks",
		}},
		"clients need much memory": {func(n []clusterop.NodeStatus) { n[2].ClientMemory = clusterop.Usage{Used: 81, Limit: 100} }, []string{
			"degraded: client memory nearly full on n3: look for clients that do not read their replies, or raise --client-memory",
		}},
		"clients use what they may": {func(n []clusterop.NodeStatus) { n[2].Clients = clusterop.Usage{Used: 80, Limit: 100} }, []string{"healthy: 3 nodes, 2 groups"}},
		"a node has little memory left": {func(n []clusterop.NodeStatus) { n[0].Memory, n[0].Replicas[1].MemoryHeld = 100, 91 }, []string{
			"degraded: records nearly fill the memory of n1: add nodes, lower max-bytes, or raise --memory if the machine has more",
		}},
		"a key is hot on two nodes": {func(n []clusterop.NodeStatus) { n[0].HotSlots, n[1].HotSlots = []uint16{0}, []uint16{0} }, []string{
			"healthy: one key of group 2 gets most requests to n1 and n2: cache its value in the clients",
		}},
		"protected records and sessions are many": {func(n []clusterop.NodeStatus) {
			n[0].Replicas[1].Protected, n[0].Replicas[1].Sessions = 1<<20, op.MaxSessions
		}, []string{
			"degraded: protected records nearly fill group 1: delete some, or raise max-bytes or --memory",
			"group 1 has nearly reached the session limit: let programs share a client, and end its sessions",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, nodes := healthyCluster(t)
			test.change(nodes)
			h := Diagnose(m, nodes)
			got := []string{h.String()}
			for i, p := range h.Problems {
				if i > 0 {
					got = append(got, p.String())
				}
			}
			if len(got) != len(test.want) {
				t.Fatalf("got %q, want %q", got, test.want)
			}
			for i := range got {
				if !strings.HasPrefix(got[i], test.want[i]) {
					t.Errorf("got %q, want %q", got[i], test.want[i])
				}
			}
		})
	}
}

// TestLostDataIsAProblemUntilItIsCopied, though the node itself is missed no more.
func TestLostDataIsAProblemUntilItIsCopied(t *testing.T) {
	t.Parallel()
	m, nodes := healthyCluster(t)
	nodes[2] = clusterop.NodeStatus{Node: "n3", State: StateDown}
	m, err := m.WithState("n3", placement.Lost)
	if err != nil {
		t.Fatal(err)
	}
	want := "degraded: the data of n3 is lost: other nodes copy it from the remaining replicas; if there are too few nodes, add one"
	if h := Diagnose(m, nodes); h.String() != want || len(h.Problems) != 1 {
		t.Errorf("%s and %d more problems, want only %s", h, len(h.Problems)-1, want)
	}
}

// TestDiagnosisChecksNoGroupByHalfOfItsNodes: who has asked one node knows nothing of the others.
func TestDiagnosisChecksNoGroupByHalfOfItsNodes(t *testing.T) {
	t.Parallel()
	m, nodes := healthyCluster(t)
	if h := Diagnose(m, nodes[1:2]); len(h.Problems) != 0 {
		t.Errorf("problems %v, want none", h.Problems)
	}
}

func TestLongListsOfNamesAreCut(t *testing.T) {
	t.Parallel()
	var groups []uint64
	for id := range uint64(20) {
		groups = append(groups, id+1)
	}
	if got, want := groupNames(groups), "groups 1, 2, 3, 4, 5, 6, 7, 8 and 12 more"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
