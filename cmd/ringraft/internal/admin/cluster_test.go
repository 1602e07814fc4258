package admin

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

func TestStatusJoinsTheMapAndTheNodesAnswers(t *testing.T) {
	t.Parallel()
	m := placement.Map{
		Cluster: "c", Epoch: 9,
		Nodes: []placement.Node{
			{ID: "n1", Native: "h:1", Peer: "h:11"}, {ID: "n2", Native: "h:2", Peer: "h:12"}, {ID: "n3", Native: "h:3", Peer: "h:13"},
		},
		Groups: []placement.Group{{ID: 1, Replicas: []placement.Replica{{Node: "n2"}, {Node: "n1"}, {Node: "n3"}}}, {ID: 2}},
	}
	got, err := json.Marshal(NewStatusDocument(m, []clusterop.NodeStatus{
		{Node: "n1", State: "up", Version: "v1", Replicas: []clusterop.ReplicaStatus{
			{Group: 0, Role: "leader", Term: 3, Commit: 5, Applied: 5},
			{Group: 1, Role: "leader", Term: 2, Commit: 90, Applied: 90, Keys: 4, Bytes: 400}, // deposed, and does not know it yet
		}},
		{Node: "n2", State: "draining", Redis: "h:22", Replicas: []clusterop.ReplicaStatus{
			{Group: 1, Role: "leader", Term: 7, Commit: 100, Applied: 98, Keys: 5, Bytes: 500, Sessions: 2, SessionBytes: 300, Locks: 1, MemoryUsed: 600, MemoryHeld: 700},
		}},
		{Node: "n3", State: "down"},
	}))
	const few = "group 2 has too few replicas: stop no node until they are copied; if there are too few nodes, add some, or lower the setting replicas"
	want := `{"state":"degraded","summary":"degraded: ` + few + `","problems":["` + few + `","n3 does not answer; check the network, and whether it runs",` +
		`"n2 is stopping: stop no other node until it is back","n2 has not caught up with the meta group yet: stop no other node",` +
		`"n1 has not caught up with group 1 yet: stop no other node"],` +
		`"cluster_id":"c","hash":"xxhash","epoch":9,"nodes":[` +
		`{"id":"n1","native":"h:1","peer":"h:11","state":"up","version":"v1","used_bytes":400},` +
		`{"id":"n2","native":"h:2","peer":"h:12","redis":"h:22","state":"draining","used_bytes":500},` +
		`{"id":"n3","native":"h:3","peer":"h:13","state":"down"}],` +
		`"groups":[{"id":1,"leader":"n2","term":7,"keys":5,"bytes":500,"sessions":2,"session_bytes":300,"locks":1,"replicas":[` +
		`{"node":"n2","role":"leader","applied":98,"lag":2,"memory_used":600,"memory_held":700},` +
		`{"node":"n1","role":"leader","applied":90,"lag":10,"memory_used":0,"memory_held":0},` +
		`{"node":"n3","role":"down","applied":0,"lag":100,"memory_used":0,"memory_held":0}]},` +
		`{"id":2,"leader":"","term":0,"keys":0,"bytes":0,"sessions":0,"session_bytes":0,"locks":0,"replicas":[]}],` +
		`"meta":{"id":0,"leader":"n1","term":3,"keys":0,"bytes":0,"sessions":0,"session_bytes":0,"locks":0,"replicas":[{"node":"n1","role":"leader","applied":5,"lag":0,"memory_used":0,"memory_held":0}]},` +
		`"memory":{"used_bytes":500,"limit_bytes":0,"available_bytes":0,"automatic":false,"evicted_without_ttl":0}}`
	if err != nil || string(got) != want {
		t.Errorf("document\n%s, %v\nwant\n%s", got, err, want)
	}
}

// TestStatusSaysHowFarMovesAre, in a sentence and in numbers.
func TestStatusSaysHowFarMovesAre(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change   placement.Change
		progress *clusterop.Progress
		want     string
	}{
		"a snapshot is on its way": {
			placement.Change{Add: placement.Replica{Node: "n51"}, Drop: &placement.Replica{Node: "n7"}, Why: "is leaving"},
			&clusterop.Progress{Step: "copying", Sent: 12 << 30 / 10, Size: 2 << 30, Left: 12_300},
			"group 12: the replica on n7, which is leaving, moves to n51: 1.2 of 2.0 GiB, 13 s left",
		},
		"it has just begun": {
			placement.Change{Add: placement.Replica{Node: "n51"}, Why: "has 2 of 3 replicas"},
			&clusterop.Progress{Step: "copying", Size: 2 << 20},
			"group 12, which has 2 of 3 replicas, gets one on n51: 0 B of 2.0 MiB",
		},
		"the log is enough": {
			placement.Change{Add: placement.Replica{Node: "n7"}, Drop: &placement.Replica{Node: "n7"}, Why: "is in quarantine"},
			&clusterop.Progress{Step: "finishing"},
			"group 12: the replica on n7, which is in quarantine, is rebuilt: finishing",
		},
		"a group is divided": {
			placement.Change{Child: &placement.Child{Group: 13, Replicas: []placement.Replica{{Node: "n1"}, {Node: "n4"}}}, Why: "a node would have no replica"},
			&clusterop.Progress{Step: "copying"},
			"splitting group 12 onto n1, n4 (a node would have no replica): copying",
		},
		"nobody leads": {
			placement.Change{Add: placement.Replica{Node: "n51"}, Drop: &placement.Replica{Node: "n7"}, Why: "has lost its data"}, nil,
			"group 12: the replica on n7, which has lost its data, moves to n51: waiting for the group's leader",
		},
	} {
		m := placement.Map{Cluster: "c", Epoch: 9, Nodes: []placement.Node{{ID: "n7"}}, Groups: []placement.Group{{ID: 12, Change: &test.change}}}
		doc := NewStatusDocument(m, []clusterop.NodeStatus{{Node: "n7", Replicas: []clusterop.ReplicaStatus{{Group: 12, Progress: test.progress}}}})
		if got := doc.Changes[0].String(); got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
	got, err := json.Marshal(changeDocument{placement.GroupChange{Group: 12, From: "n7", To: "n51", Why: "is leaving"}, clusterop.Progress{Step: "copying", Sent: 1, Size: 2, Left: 3}})
	if want := `{"group":12,"from":"n7","to":"n51","why":"is leaving","step":"copying","sent_bytes":1,"total_bytes":2,"left_ms":3}`; err != nil || string(got) != want {
		t.Errorf("document %s, %v, want %s", got, err, want)
	}
}

func TestClusterStatusAndMembers(t *testing.T) {
	t.Parallel()
	s := clitest.NewShellOf(t, 3)
	reportStates(s, "up", "up", "up")
	var doc StatusDocument
	s.Run(t, "cluster", "status", "-o", "json").Parse(t, &doc)
	if doc.ClusterID != s.Cluster.Map().Cluster || doc.Epoch == 0 || len(doc.Nodes) != 3 || len(doc.Groups) != 4 {
		t.Errorf("document %+v", doc)
	}
	var members struct{ Nodes []nodeStatus }
	s.Run(t, "cluster", "members", "-o", "json").Parse(t, &members)
	if len(members.Nodes) != 3 || members.Nodes[0].ID != "n1" || members.Nodes[0].Native != s.Cluster.Endpoints()[0] {
		t.Errorf("members %+v", members)
	}
	for _, verb := range []string{"status", "members"} {
		o := s.Run(t, "cluster", verb)
		if o.Code != console.ExitDone || !strings.Contains(o.Out, "NODE  STATE") || !strings.Contains(o.Out, s.Cluster.Endpoints()[2]) {
			t.Errorf("cluster %s: exit code %d, output %q", verb, o.Code, o.Out)
		}
	}
}

// TestStatusBeginsWithAVerdict: scripts look at the exit code, people at the first line.
func TestStatusBeginsWithAVerdict(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		states  []string // of n1 to n3
		code    int
		verdict string
	}{
		"all is well":        {[]string{"up", "up", "up"}, console.ExitDone, "healthy: 3 nodes, 4 groups"},
		"a node is down":     {[]string{"up", "down", "up"}, console.ExitDegraded, "degraded: n2 does not answer; start it again"},
		"most nodes are":     {[]string{"up", "down", "down"}, console.ExitUnavailable, "unavailable: groups 1, 2, 3, 4 and meta have no majority: n2 and n3 do not answer; start them again; if the data is lost for good, stop all nodes, and run ringraft recover on a survivor"},
		"all disks are full": {[]string{"full", "full", "full"}, console.ExitUnavailable, "unavailable: disk full on n1, n2 and n3: free space there, or lower --min-free"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := clitest.NewShellOf(t, 3)
			reportStates(s, test.states...)
			o := s.Run(t, "cluster", "status")
			if first, _, _ := strings.Cut(o.Out, "\n"); o.Code != test.code || first != test.verdict || o.Err != "" {
				t.Errorf("exit code %d, first line %q, messages %q; want %d, %q and none", o.Code, first, o.Err, test.code, test.verdict)
			}
			var doc StatusDocument
			o = s.Run(t, "cluster", "status", "-o", "json")
			if err := json.Unmarshal([]byte(o.Out), &doc); err != nil || o.Code != test.code || doc.Summary != test.verdict {
				t.Errorf("exit code %d, %v, summary %q; want %d, %q", o.Code, err, doc.Summary, test.code, test.verdict)
			}
		})
	}
	o := clitest.Invocation{}.Run(t, "cluster", "status", "--endpoints", "127.0.0.1:1", "--timeout", "200ms")
	o.Check(t, console.ExitUnavailable, "unavailable: no node answers: 127.0.0.1:1: connection refused\n", "")
}

// answer is what a request is answered with, whatever the cluster answers.
func answer(detail any) *proxy.Fault {
	return &proxy.Fault{Edit: func(op.Result) op.Result { return op.Result{Detail: op.EncodeDetail(detail)} }}
}

// reportStates answers for the nodes that they are in these states.
func reportStates(s *clitest.Shell, states ...string) {
	nodes := inStates(s.Cluster.Map(), states...)
	s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if req.Op.Code() == op.CodeStatus {
			return answer(nodes)
		}
		return nil
	})
}

// inStates returns what nodes in these states tell of themselves. n1 leads all groups. The first replica is of the meta group.
func inStates(m placement.Map, states ...string) (nodes []clusterop.NodeStatus) {
	for i, state := range states {
		status := clusterop.NodeStatus{Node: m.Nodes[i].ID, State: state}
		for group := range uint64(len(m.Groups) + 1) {
			r := clusterop.ReplicaStatus{Group: group, Role: "follower", Term: 1}
			if i == 0 {
				r.Role = "leader"
			}
			if state != "down" {
				status.Replicas = append(status.Replicas, r)
			}
		}
		for j, other := range states {
			if other == "down" && state != "down" {
				status.Links = append(status.Links, clusterop.Link{To: m.Nodes[j].ID, Error: "connection refused", Refused: true})
			}
		}
		nodes = append(nodes, status)
	}
	return nodes
}

func TestClusterTransfer(t *testing.T) {
	t.Parallel()
	s := clitest.NewShellOf(t, 3)
	to := s.Cluster.Map().Groups[1].Replicas[2].Node
	s.Run(t, "cluster", "transfer", "2", "--to", to).Check(t, console.ExitDone, to+"\n", "")
	s.Run(t, "cluster", "transfer", "2", "--to", to, "-o", "json").Check(t, console.ExitDone, `{"group":2,"leader":"`+to+`"}`+"\n", "")
}

func TestClusterConfig(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "cluster", "config", "get", "max-bytes").Check(t, console.ExitDone, "256MiB\n", "")
	s.Run(t, "cluster", "config", "set", "max-bytes", "1GiB").Check(t, console.ExitDone, "", "")
	s.Run(t, "cluster", "config", "get", "max-bytes", "-o", "json").Check(t, console.ExitDone, `{"max-bytes":"1GiB"}`+"\n", "")
	var all map[string]string
	s.Run(t, "cluster", "config", "get", "-o", "json").Parse(t, &all)
	if all["max-bytes"] != "1GiB" || all["max-value-bytes"] != "16MiB" {
		t.Errorf("settings %v", all)
	}
	s.Run(t, "cluster", "config", "get", "max-bites").Check(t, console.ExitNotFound, "", "max-bites")
	if o := s.Run(t, "cluster", "config", "set", "max-bytes", "-1"); o.Code != console.ExitUsage || !strings.Contains(o.Err, "max-bytes") {
		t.Errorf("a bad value: exit code %d, messages %q", o.Code, o.Err)
	}
}

func TestUpgradeCheckSaysWhatToDoNext(t *testing.T) {
	t.Parallel()
	node := func(id, state string, features uint64) clusterop.NodeStatus {
		return clusterop.NodeStatus{Node: id, State: state, Version: "v", Features: features}
	}
	for _, tc := range []struct {
		nodes []clusterop.NodeStatus
		want  string
		ready bool
	}{
		{[]clusterop.NodeStatus{node("n1", "up", 60), node("n2", "up", 60)}, "nothing to do", false},
		{[]clusterop.NodeStatus{node("n1", "up", 61), node("n2", "up", 60)}, "update n2", false},
		{[]clusterop.NodeStatus{node("n1", "up", 61), node("n2", "down", 0)}, "start n2", false},
		{[]clusterop.NodeStatus{node("n1", "up", 61), node("n2", "full", 61)}, "ringraft cluster upgrade", true},
	} {
		doc := newUpgradeDocument(placement.Map{FeatureLevel: 60, Settings: placement.Settings{DefaultPolicyChosen: true}}, tc.nodes)
		if !strings.Contains(doc.Summary, tc.want) || doc.Ready != tc.ready {
			t.Errorf("%+v: %q, ready: %v; want %q, %v", tc.nodes, doc.Summary, doc.Ready, tc.want, tc.ready)
		}
	}
}

func TestClusterReaders(t *testing.T) {
	t.Parallel()
	s := clitest.NewShellOf(t, 3)
	s.Run(t, "cluster", "readers", "far", "1", "--dry-run").Check(t, console.ExitDone, "", "no replica would move")
	s.Run(t, "cluster", "readers", "far", "1").Check(t, console.ExitDone, "", `no node is in zone "far" yet`)
	if m := s.Cluster.Map(); len(m.Readers) != 1 || m.Readers[0] != (placement.ZoneReaders{Zone: "far", Count: 1}) {
		t.Errorf("the map has readers %+v", m.Readers)
	}
	s.Run(t, "cluster", "readers", "far", "17").Check(t, console.ExitUsage, "", "between 0 and 16")
	s.Run(t, "cluster", "readers", "no/zone", "1").Check(t, console.ExitUsage, "", "zone: is")
	s.Run(t, "cluster", "readers", "far", "many").Check(t, console.ExitUsage, "", "N is")
	s.Run(t, "cluster", "readers", "far", "0").Check(t, console.ExitDone, "", "")
}

func TestStatusShowsMemoryAndEvictions(t *testing.T) {
	t.Parallel()
	const full = "2.0 MiB of 2.0 MiB used, 0 B available "
	const evicting = "\nnote: keys without a TTL are being evicted, 7 so far: if you need them, raise "
	for want, c := range map[string]struct {
		settings placement.Settings
		used     int64
		evicted  uint64
	}{
		"512.0 KiB of 2.0 MiB used, 1.5 MiB available (max-bytes auto)": {placement.Settings{Automatic: true}, 1 << 19, 0},
		"were evicted, 7 since the nodes started":                       {placement.Settings{Automatic: true}, 1 << 19, 7},
		full + "(max-bytes auto)" + evicting + "--memory, or add nodes": {placement.Settings{Automatic: true}, 2 << 20, 7},
		evicting + "maxmemory, or add nodes":                            {placement.Settings{Automatic: true, MaxMemory: 1 << 20}, 1 << 20, 7},
		full + "(fixed by max-bytes)" + evicting + "max-bytes":          {placement.Settings{MaxBytes: 2 << 20}, 2 << 20, 7},
	} {
		m, err := placement.New("c", []placement.Node{{ID: "n1", Room: 2 << 20}, {ID: "n2"}, {ID: "n3"}}, 1, 3, c.settings)
		if err != nil {
			t.Fatal(err)
		}
		replicas := []clusterop.ReplicaStatus{{Group: 1, Applied: 9, Bytes: c.used, EvictedPersistent: c.evicted}}
		var out strings.Builder
		err = writeStatus(&out, NewStatusDocument(m.WithLimits(), []clusterop.NodeStatus{{Node: "n1", Replicas: replicas}, {Node: "n2", Replicas: replicas}}))
		next := "\n\n"
		if strings.Contains(want, evicting) {
			next = "\nnote: no forecast for more memory"
		}
		if err != nil || !strings.Contains(out.String(), want+next) {
			t.Errorf("%s%v\nwant %s", &out, err, want)
		}
	}
}

func TestReplicasBeyondTheNodesWarnAndCanBeTakenBack(t *testing.T) {
	t.Parallel()
	shell := clitest.NewDirectShell(t)
	shell.Run(t, "cluster", "config", "set", "replicas", "5").Check(t, 0, "", "nodes for only 1 of 5 replicas")
	shell.Run(t, "cluster", "config", "set", "replicas", "1").Check(t, 0, "", "only one copy")
}

func TestMoreReplicasEvictOnlyAfterAConfirmation(t *testing.T) {
	t.Parallel()
	shell := clitest.NewShellOf(t, 3)
	set := func(args ...string) clitest.Outcome {
		return shell.Run(t, append([]string{"cluster", "config", "set"}, args...)...)
	}
	set("replicas", "1").Check(t, 0, "", "only one copy")
	if o := shell.Run(t, "cluster", "watch", "--until-settled"); o.Code != 0 {
		t.Fatalf("%+v", o)
	}
	set("maxmemory", "8MiB").Check(t, 0, "", "")
	set("maxmemory-policy", "allkeys-lru").Check(t, 0, "", "")
	for i := range 40 {
		shell.Put(t, strings.Repeat("x", 250_000), fmt.Sprint("key", i), "-")
	}
	set("replicas", "3").Check(t, console.ExitUsage, "", `"3 evict" to lose about`)
	set("replicas", "3", "--yes=false").Check(t, console.ExitUsage, "", "to lose about")
	set("replicas", "3", "--yes").Check(t, 0, "", "the nodes hold 8.0 MiB. They would evict about")
}
