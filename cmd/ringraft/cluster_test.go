package main

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/proxy"
	"github.com/ringraft/ringraft/op"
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
	got, err := json.Marshal(newStatusDocument(m, []op.NodeStatus{
		{Node: "n1", State: "up", Version: "v1", Replicas: []op.ReplicaStatus{
			{Group: 0, Role: "leader", Term: 3, Commit: 5, Applied: 5},
			{Group: 1, Role: "leader", Term: 2, Commit: 90, Applied: 90, Keys: 4, Bytes: 400}, // deposed, and does not know it yet
		}},
		{Node: "n2", State: "draining", Redis: "h:22", Replicas: []op.ReplicaStatus{
			{Group: 1, Role: "leader", Term: 7, Commit: 100, Applied: 98, Keys: 5, Bytes: 500, Sessions: 2, SessionBytes: 300, Locks: 1, MemoryUsed: 600, MemoryHeld: 700},
		}},
		{Node: "n3", State: "down"},
	}))
	const few = "group 2 has too few replicas: stop no node until they are copied; if there are too few nodes, add some"
	want := `{"state":"degraded","summary":"degraded: ` + few + `","problems":["` + few + `","n3 does not answer; start it again",` +
		`"n2 is stopping: stop no other node until it is back","n2 has not caught up with the meta group yet: stop no other node",` +
		`"n1 has not caught up with group 1 yet: stop no other node"],` +
		`"cluster_id":"c","epoch":9,"nodes":[` +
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
		progress *op.Progress
		want     string
	}{
		"a snapshot is on its way": {
			placement.Change{Add: placement.Replica{Node: "n51"}, Drop: &placement.Replica{Node: "n7"}, Why: "is leaving"},
			&op.Progress{Step: "copying", Sent: 12 << 30 / 10, Size: 2 << 30, Left: 12_300},
			"group 12: the replica on n7, which is leaving, moves to n51: 1.2 of 2.0 GiB, 13 s left",
		},
		"it has just begun": {
			placement.Change{Add: placement.Replica{Node: "n51"}, Why: "has 2 of 3 replicas"},
			&op.Progress{Step: "copying", Size: 2 << 20},
			"group 12, which has 2 of 3 replicas, gets one on n51: 0 B of 2.0 MiB",
		},
		"the log is enough": {
			placement.Change{Add: placement.Replica{Node: "n7"}, Drop: &placement.Replica{Node: "n7"}, Why: "is in quarantine"},
			&op.Progress{Step: "finishing"},
			"group 12: the replica on n7, which is in quarantine, is rebuilt: finishing",
		},
		"a group is divided": {
			placement.Change{Child: &placement.Child{Group: 13, Replicas: []placement.Replica{{Node: "n1"}, {Node: "n4"}}}, Why: "a node would have no replica"},
			&op.Progress{Step: "copying"},
			"splitting group 12 onto n1, n4 (a node would have no replica): copying",
		},
		"nobody leads": {
			placement.Change{Add: placement.Replica{Node: "n51"}, Drop: &placement.Replica{Node: "n7"}, Why: "has lost its data"}, nil,
			"group 12: the replica on n7, which has lost its data, moves to n51: waiting for the group's leader",
		},
	} {
		m := placement.Map{Cluster: "c", Epoch: 9, Nodes: []placement.Node{{ID: "n7"}}, Groups: []placement.Group{{ID: 12, Change: &test.change}}}
		doc := newStatusDocument(m, []op.NodeStatus{{Node: "n7", Replicas: []op.ReplicaStatus{{Group: 12, Progress: test.progress}}}})
		if got := doc.Changes[0].String(); got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
	got, err := json.Marshal(changeDocument{placement.GroupChange{Group: 12, From: "n7", To: "n51", Why: "is leaving"}, op.Progress{Step: "copying", Sent: 1, Size: 2, Left: 3}})
	if want := `{"group":12,"from":"n7","to":"n51","why":"is leaving","step":"copying","sent_bytes":1,"total_bytes":2,"left_ms":3}`; err != nil || string(got) != want {
		t.Errorf("document %s, %v, want %s", got, err, want)
	}
}

func TestClusterStatusAndMembers(t *testing.T) {
	t.Parallel()
	s := newShellOf(t, 3)
	s.report("up", "up", "up")
	var doc statusDocument
	s.run(t, "cluster", "status", "-o", "json").parse(t, &doc)
	if doc.ClusterID != s.cluster.Map().Cluster || doc.Epoch == 0 || len(doc.Nodes) != 3 || len(doc.Groups) != 4 {
		t.Errorf("document %+v", doc)
	}
	var members struct{ Nodes []nodeStatus }
	s.run(t, "cluster", "members", "-o", "json").parse(t, &members)
	if len(members.Nodes) != 3 || members.Nodes[0].ID != "n1" || members.Nodes[0].Native != s.cluster.Endpoints()[0] {
		t.Errorf("members %+v", members)
	}
	for _, verb := range []string{"status", "members"} {
		o := s.run(t, "cluster", verb)
		if o.code != exitDone || !strings.Contains(o.out, "NODE  STATE") || !strings.Contains(o.out, s.cluster.Endpoints()[2]) {
			t.Errorf("cluster %s: exit code %d, output %q", verb, o.code, o.out)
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
		"all is well":        {[]string{"up", "up", "up"}, exitDone, "healthy: 3 nodes, 4 groups"},
		"a node is down":     {[]string{"up", "down", "up"}, exitDegraded, "degraded: n2 does not answer; start it again"},
		"most nodes are":     {[]string{"up", "down", "down"}, exitUnavailable, "unavailable: groups 1, 2, 3, 4 and meta have no majority: n2 and n3 do not answer; start them again"},
		"all disks are full": {[]string{"full", "full", "full"}, exitUnavailable, "unavailable: disk full on n1, n2 and n3: free space there, or lower --min-free"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShellOf(t, 3)
			s.report(test.states...)
			o := s.run(t, "cluster", "status")
			if first, _, _ := strings.Cut(o.out, "\n"); o.code != test.code || first != test.verdict || o.err != "" {
				t.Errorf("exit code %d, first line %q, messages %q; want %d, %q and none", o.code, first, o.err, test.code, test.verdict)
			}
			var doc statusDocument
			o = s.run(t, "cluster", "status", "-o", "json")
			if err := json.Unmarshal([]byte(o.out), &doc); err != nil || o.code != test.code || doc.Summary != test.verdict {
				t.Errorf("exit code %d, %v, summary %q; want %d, %q", o.code, err, doc.Summary, test.code, test.verdict)
			}
		})
	}
	o := invocation{}.run(t, "cluster", "status", "--endpoints", "127.0.0.1:1", "--timeout", "200ms")
	o.check(t, exitUnavailable, "unavailable: no node answers: 127.0.0.1:1: connection refused\n", "")
}

// answer is what a request is answered with, whatever the cluster answers.
func answer(detail any) *proxy.Fault {
	return &proxy.Fault{Edit: func(op.Result) op.Result { return op.Result{Detail: op.EncodeDetail(detail)} }}
}

// report answers for the nodes that they are in these states.
func (s *shell) report(states ...string) {
	nodes := inStates(s.cluster.Map(), states...)
	s.cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if req.Op.Code() == op.CodeStatus {
			return answer(nodes)
		}
		return nil
	})
}

// inStates returns what nodes in these states tell of themselves. n1 leads all groups. The first replica is of the meta group.
func inStates(m placement.Map, states ...string) (nodes []op.NodeStatus) {
	for i, state := range states {
		status := op.NodeStatus{Node: m.Nodes[i].ID, State: state}
		for group := range uint64(len(m.Groups) + 1) {
			r := op.ReplicaStatus{Group: group, Role: "follower", Term: 1}
			if i == 0 {
				r.Role = "leader"
			}
			if state != "down" {
				status.Replicas = append(status.Replicas, r)
			}
		}
		nodes = append(nodes, status)
	}
	return nodes
}

func TestClusterTransfer(t *testing.T) {
	t.Parallel()
	s := newShellOf(t, 3)
	to := s.cluster.Map().Groups[1].Replicas[2].Node
	s.run(t, "cluster", "transfer", "2", "--to", to).check(t, exitDone, to+"\n", "")
	s.run(t, "cluster", "transfer", "2", "--to", to, "-o", "json").check(t, exitDone, `{"group":2,"leader":"`+to+`"}`+"\n", "")
}

func TestClusterConfig(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.run(t, "cluster", "config", "get", "max-bytes").check(t, exitDone, "256MiB\n", "")
	s.run(t, "cluster", "config", "set", "max-bytes", "1GiB").check(t, exitDone, "", "")
	s.run(t, "cluster", "config", "get", "max-bytes", "-o", "json").check(t, exitDone, `{"max-bytes":"1GiB"}`+"\n", "")
	var all map[string]string
	s.run(t, "cluster", "config", "get", "-o", "json").parse(t, &all)
	if all["max-bytes"] != "1GiB" || all["max-value-bytes"] != "16MiB" {
		t.Errorf("settings %v", all)
	}
	s.run(t, "cluster", "config", "get", "max-bites").check(t, exitNotFound, "", "max-bites")
	if o := s.run(t, "cluster", "config", "set", "max-bytes", "-1"); o.code != exitUsage || !strings.Contains(o.err, "max-bytes") {
		t.Errorf("a bad value: exit code %d, messages %q", o.code, o.err)
	}
}

func TestReadyWaitsForEveryLeader(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	if err := ready(t.Context(), s.cluster.Endpoints(), ""); err != nil {
		t.Errorf("ready: %v", err)
	}
	s.cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if req.Op.Code() == op.CodeStatus {
			return &proxy.Fault{Err: op.Unavailable("starting")}
		}
		return nil
	})
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := ready(ctx, s.cluster.Endpoints(), ""); exitCode(err) != exitUnavailable {
		t.Errorf("without an answer: err = %v, want unavailable", err)
	}
}

func TestUpgradeCheckSaysWhatToDoNext(t *testing.T) {
	t.Parallel()
	node := func(id, state string, features uint64) op.NodeStatus {
		return op.NodeStatus{Node: id, State: state, Version: "v", Features: features}
	}
	for _, tc := range []struct {
		nodes []op.NodeStatus
		want  string
		ready bool
	}{
		{[]op.NodeStatus{node("n1", "up", 1), node("n2", "up", 0)}, "nothing to do", false},
		{[]op.NodeStatus{node("n1", "up", 2), node("n2", "up", 0)}, "update n2", false},
		{[]op.NodeStatus{node("n1", "up", 2), node("n2", "down", 0)}, "start n2", false},
		{[]op.NodeStatus{node("n1", "up", 2), node("n2", "full", 2)}, "ringraft cluster upgrade", true},
	} {
		doc := newUpgradeDocument(placement.Map{FeatureLevel: 1}, tc.nodes)
		if !strings.Contains(doc.Summary, tc.want) || doc.Ready != tc.ready {
			t.Errorf("%+v: %q, ready: %v; want %q, %v", tc.nodes, doc.Summary, doc.Ready, tc.want, tc.ready)
		}
	}
}

func TestClusterReaders(t *testing.T) {
	t.Parallel()
	s := newShellOf(t, 3)
	s.run(t, "cluster", "readers", "far", "1", "--dry-run").check(t, exitDone, "", "no replica would move")
	s.run(t, "cluster", "readers", "far", "1").check(t, exitDone, "", `no node is in zone "far" yet`)
	if m := s.cluster.Map(); len(m.Readers) != 1 || m.Readers[0] != (placement.ZoneReaders{Zone: "far", Count: 1}) {
		t.Errorf("the map has readers %+v", m.Readers)
	}
	s.run(t, "cluster", "readers", "far", "17").check(t, exitUsage, "", "must lie between 0 and 16")
	s.run(t, "cluster", "readers", "no/zone", "1").check(t, exitUsage, "", "zone: is")
	s.run(t, "cluster", "readers", "far", "many").check(t, exitUsage, "", "N is")
	s.run(t, "cluster", "readers", "far", "0").check(t, exitDone, "", "")
}
