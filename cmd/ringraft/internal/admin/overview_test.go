package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// fiftyNodes returns a healthy cluster.
func fiftyNodes(t *testing.T, groups int) (placement.Map, []clusterop.NodeStatus) {
	var nodes []placement.Node
	for i := range 50 {
		nodes = append(nodes, placement.Node{ID: fmt.Sprintf("n%02d", i), Zone: fmt.Sprint("z", i%3)})
	}
	m, err := placement.New("c", nodes, groups, 3, placement.Settings{})
	if err != nil {
		t.Fatal(err)
	}
	roles := map[bool]string{true: "leader", false: "follower"}
	var answers []clusterop.NodeStatus
	for i, n := range nodes {
		s := clusterop.NodeStatus{Node: n.ID, State: "up", Version: "1.3.0", Redis: n.ID + ":6379", Replicas: []clusterop.ReplicaStatus{{Role: roles[i == 0]}}}
		for _, id := range m.Replicas(n.ID) {
			g, _ := m.Group(id)
			s.Replicas = append(s.Replicas, clusterop.ReplicaStatus{Group: id, Role: roles[g.Replicas[0].Node == n.ID], Limit: 1 << 30, Evicted: 1})
		}
		answers = append(answers, s)
	}
	return m, answers
}

func newReport(m placement.Map, nodes []clusterop.NodeStatus) report {
	r := report{Status: NewStatusDocument(m, nodes), Nodes: nodes}
	r.diagnose(m)
	return r
}

func TestStatusShowsWitnessesAndColdReplicas(t *testing.T) {
	t.Parallel()
	m, err := placement.New("c", []placement.Node{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}}, 1, 3, placement.Settings{MaxBytes: 1 << 30})
	if err != nil {
		t.Fatal(err)
	}
	m.Nodes[2].Witness = true
	m.Groups[0].Cold = []string{"n3"}
	node := func(id, role string, r clusterop.ReplicaStatus) clusterop.NodeStatus {
		r.Group, r.Role, r.Commit = 1, role, 900
		return clusterop.NodeStatus{Node: id, State: "up", Replicas: []clusterop.ReplicaStatus{{Role: role}, r}}
	}
	nodes := []clusterop.NodeStatus{
		node("n1", "leader", clusterop.ReplicaStatus{Applied: 900, Keys: 7}),
		node("n2", "follower", clusterop.ReplicaStatus{Applied: 900, Keys: 7}),
		node("n3", "follower", clusterop.ReplicaStatus{Cold: true, Stored: 898}),
	}
	check := func(wanted ...string) {
		t.Helper()
		var out strings.Builder
		if err := writeStatus(&out, NewStatusDocument(m, nodes)); err != nil {
			t.Fatal(err)
		}
		for _, want := range wanted {
			if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
				t.Errorf("the status lacks %q:\n%s", want, &out)
			}
		}
	}
	check("healthy: 3 nodes (1 witness)", "n2 data up", "n3 witness up", "1 n1 0 7 0", "n3 cold 898 2")
	if found := newReport(m, nodes).Findings; len(found) > 0 {
		t.Errorf("doctor finds %q", found)
	}
	nodes[1] = node("n2", "follower", clusterop.ReplicaStatus{Cold: true, Waking: true, Stored: 900})
	check("degraded: group 1 has only one copy in memory, on n1", "also: n2 has not loaded group 1", "n2 waking 900 0")
}

func TestFiftyNodesFitOneScreen(t *testing.T) {
	t.Parallel()
	for dead, first := range map[int][2]string{0: {"healthy: 50 nodes, 150 groups", "(and 149 similar)"}, 20: {"no majority", "no majority"}} {
		m, nodes := fiftyNodes(t, 150)
		for i := range nodes {
			if i >= len(nodes)-dead {
				nodes[i] = clusterop.NodeStatus{Node: nodes[i].Node, State: down}
			}
		}
		r := newReport(m, nodes)
		var status strings.Builder
		if err := writeOverview(&status, r.Status); err != nil {
			t.Fatal(err)
		}
		for i, text := range []string{status.String(), r.overview()} {
			t.Log("\n" + text)
			lines := strings.Split(text, "\n")
			if len(lines) > 24 || !strings.Contains(lines[0], first[i]) || !strings.Contains(text, "--all") {
				t.Errorf("%d nodes are down: want at most 24 lines, the first with %q", dead, first[i])
			}
		}
	}
}

func TestDoctorSaysWhenToUseTheClusterPort(t *testing.T) {
	t.Parallel()
	for want, c := range map[string]struct {
		groups              int
		hash                op.Hash
		port                string
		forwarded, spanning int64
	}{
		"":                                    {50, op.RedisHash, "n:7000", 10, 1},
		"convert the cluster":                 {50, op.XXHash, "n:7000", 900, 0},
		"start the nodes with --resp-cluster": {50, op.RedisHash, "", 900, 0},
		"such as n:7000":                      {50, op.RedisHash, "n:7000", 900, 0},
		"--resp-order key":                    {50, op.RedisHash, "", 0, 10},
		"cluster groups 50":                   {20, op.RedisHash, "n:7000", 1, 0},
	} {
		m, nodes := fiftyNodes(t, c.groups)
		m.Hash = c.hash
		nodes[0].Answered = 1000
		nodes[0].RedisCluster = c.port
		nodes[0].Forwarded = c.forwarded
		nodes[0].CrossGroupTxns = c.spanning
		r := newReport(m, nodes)
		advice := strings.Join(r.Findings[c.groups:], "\n") // each group also evicts
		if !strings.Contains(advice, want) || want == "" && advice != "" || !strings.Contains(r.text(), fmt.Sprint(c.forwarded, " forwarded")) {
			t.Errorf("%+v: the advice is %q, want %q", c, advice, want)
		}
	}
}

func TestTheOverviewMarksAPartialCount(t *testing.T) {
	t.Parallel()
	m, nodes := fiftyNodes(t, 50)
	for answering, want := range map[int]string{50: "with 0 keys", 1: "with at least 0 keys"} {
		var totals strings.Builder
		writeGroupTotals(&totals, NewStatusDocument(m, nodes[:answering]))
		if !strings.Contains(totals.String(), want) {
			t.Errorf("%d nodes answer: %q, want %q", answering, totals.String(), want)
		}
	}
}

func TestDoctorNamesARangeThatIsTooSmall(t *testing.T) {
	t.Parallel()
	nodes := []clusterop.NodeStatus{{Node: "n1"}, {Node: "n2", MissingPorts: 3}, {Node: "n3", MissingPorts: 1}}
	found := strings.Join(smallRanges(nodes), "\n")
	if !strings.Contains(found, "2 of 3 nodes, and n2 needs 3 more") || smallRanges(nodes[:1]) != nil {
		t.Errorf("found %q, and %q without a fault", found, smallRanges(nodes[:1]))
	}
}

func TestDoctorNamesFasterWaysThanTheOrderOverGroups(t *testing.T) {
	t.Parallel()
	for want, c := range map[string]struct {
		nodes   int
		ordered int64
	}{"": {3, 19}, "--groups 1": {3, 20}, "--resp-order key": {3, 900}, "Redis Cluster clients": {50, 20}} {
		m, _ := fiftyNodes(t, 4)
		m.Nodes = m.Nodes[:c.nodes]
		status := clusterop.NodeStatus{Redis: "n:6379", Answered: 1000, CrossGroupTxns: 10, OrderedCommands: c.ordered}
		found := newTraffic(m, []clusterop.NodeStatus{status}).findings(m)
		if len(found) != min(len(want), 1) || !strings.Contains(strings.Join(found, ""), want) {
			t.Errorf("%+v: got %q, want %q", c, found, want)
		}
	}
}
