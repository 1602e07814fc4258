package admin

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// TestTheDoctorFinds what is no problem yet, and nothing in a good cluster.
func TestTheDoctorFinds(t *testing.T) {
	t.Parallel()
	good := func() (placement.Map, []clusterop.NodeStatus) {
		m := placement.Map{FeatureLevel: 61, Nodes: []placement.Node{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}}}
		var nodes []clusterop.NodeStatus
		for _, n := range m.Nodes {
			nodes = append(nodes, clusterop.NodeStatus{Node: n.ID, State: "up", Version: "v1", Features: 61, Time: 1000, Replicas: []clusterop.ReplicaStatus{{Group: 1, Role: "follower", Limit: 1000}}})
		}
		nodes[0].Replicas[0].Role = "leader"
		return m, nodes
	}
	for name, tt := range map[string]struct {
		change func(m *placement.Map, nodes []clusterop.NodeStatus)
		want   string // the only finding begins with it, or there is none
	}{
		"a good cluster": {func(*placement.Map, []clusterop.NodeStatus) {}, ""},
		"a node is down": {func(_ *placement.Map, nodes []clusterop.NodeStatus) {
			nodes[2] = clusterop.NodeStatus{Node: "n3", State: down}
		}, ""},
		"two nodes":    {func(m *placement.Map, _ []clusterop.NodeStatus) { m.Nodes = m.Nodes[:2] }, "the cluster has fewer than three nodes"},
		"two versions": {func(_ *placement.Map, nodes []clusterop.NodeStatus) { nodes[1].Version = "v2" }, "the nodes run different versions"},
		"an old level": {func(m *placement.Map, _ []clusterop.NodeStatus) { m.FeatureLevel = 60 }, "all nodes support a newer"},
		"clocks apart": {func(_ *placement.Map, nodes []clusterop.NodeStatus) { nodes[1].Time = 6000 }, "the clock of n2 is 5 s ahead of n1"},
		"slow disks": {func(_ *placement.Map, nodes []clusterop.NodeStatus) {
			nodes[1].Slow = []clusterop.SlowRequest{{Operation: "get", Total: 20_000, Waiting: 20_000}, {Operation: "set", Total: 90_000, Waiting: 1000, Log: 89_000}}
		}, "n2 has answered requests slowly, the slowest of the last 2 in 90ms (set): most of the time went to replication, so check the disks"},
		"a small disk": {func(_ *placement.Map, nodes []clusterop.NodeStatus) {
			nodes[2].Replicas[0].Bytes = 500
			nodes[2].Disk = clusterop.Usage{Used: 1600, Limit: 2000}
		}, "the disk of n3 has 400"},
		"files in memory": {func(_ *placement.Map, nodes []clusterop.NodeStatus) {
			nodes[1].DataInMemory = true
			nodes[1].ProcessMemory = 256 << 20
			nodes[1].Disk.Limit = 96 << 20
		}, "the data directory of n2 is in memory, so its files get 96"},
		"unbounded files in memory": {func(_ *placement.Map, nodes []clusterop.NodeStatus) {
			nodes[1].DataInMemory = true
		}, "the data directory of n2 is in memory, and nothing bounds its files"},
		"evictions":        {func(_ *placement.Map, nodes []clusterop.NodeStatus) { nodes[0].Replicas[0].Evicted = 5 }, "group 1 is full and is evicting records"},
		"protected memory": {func(_ *placement.Map, nodes []clusterop.NodeStatus) { nodes[0].Replicas[0].Protected = 950 }, "group 1 will soon reject writes"},
	} {
		m, nodes := good()
		tt.change(&m, nodes)
		got := findings(m, nodes)
		if tt.want == "" && len(got) > 0 || tt.want != "" && (len(got) != 1 || !strings.HasPrefix(got[0], tt.want)) {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
	}
}

// TestTheReportHasNoSecrets: people show it to others.
func TestTheReportHasNoSecrets(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "very private", "indeed")
	var r report
	o := s.Run(t, "doctor", "-o", "json")
	o.Parse(t, &r)
	if len(r.Nodes) != 1 || len(r.Events) == 0 || r.Settings["max-bytes"] == "" || !slices.ContainsFunc(r.Findings, func(f string) bool { return strings.Contains(f, "fewer than three") }) {
		t.Errorf("%+v", r)
	}
	if strings.Contains(o.Out, "private") || strings.Contains(o.Out, "indeed") {
		t.Errorf("the report has keys or values: %s", o.Out)
	}
}

func TestTheDoctorShowsTheAgeOfTheArchive(t *testing.T) {
	t.Parallel()
	for want, archive := range map[string]*clusterop.ArchiveStatus{
		"nothing to improve": nil,
		"nothing to improve\narchive: the newest restore point is 8s old, in /a":                             {Location: "/a", Newest: 1000},
		"- uploads to the archive fail on n1: disk full\narchive: the newest restore point is 8s old, in /a": {Location: "/a", Newest: 1000, Problem: "disk full"},
	} {
		r := report{Nodes: []clusterop.NodeStatus{{Node: "n1", State: "up", Time: 9000, Archive: archive}}}
		m := placement.Map{Nodes: []placement.Node{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}}}
		r.Status = NewStatusDocument(m, r.Nodes)
		r.diagnose(m)
		if got := r.text(); got != want {
			t.Errorf("report = %q, want %q", got, want)
		}
	}
}
