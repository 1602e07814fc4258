package admin

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

func TestStatusShowsEachSnapshotOnce(t *testing.T) {
	t.Parallel()
	move := &placement.Change{Why: "is leaving", Add: placement.Replica{Node: "n4"}, Drop: &placement.Replica{Node: "n2"}}
	m := placement.Map{Cluster: "c", Nodes: []placement.Node{{ID: "n1"}, {ID: "n2"}, {ID: "n4"}}, Groups: []placement.Group{
		{ID: 2, Replicas: []placement.Replica{{Node: "n1"}, {Node: "n2"}}, Change: move},
	}}
	doc := NewStatusDocument(m, []clusterop.NodeStatus{{
		Node:     "n1",
		Replicas: []clusterop.ReplicaStatus{{Group: 2, Progress: &clusterop.Progress{Step: "copying", Sent: 5, Size: 7}}},
		Snapshots: []clusterop.SnapshotTransfer{
			{Group: 2, From: "n1", To: "n4", Sent: 5, Size: 7},
			{Group: 1, From: "n1", To: "n3", Sent: 10 << 20, Size: 40 << 20},
			{Group: 0, From: "n1", To: "n3", Sent: 1, Size: 2, Interrupted: true},
		},
	}})
	var text strings.Builder
	if err := writeStatus(&text, doc); err != nil {
		t.Fatal(err)
	}
	const lines = "now: n3 receives a snapshot of the meta group from n1: 1 of 2 B, interrupted until the link is back\n" +
		"now: n3 receives a snapshot of group 1 from n1: 10.0 of 40.0 MiB\n"
	if got := text.String(); !strings.Contains(got, lines) || strings.Count(got, "5 of 7") != 1 {
		t.Errorf("got\n%s\nwant the move once, and\n%s", got, lines)
	}
	encoded, err := json.Marshal(doc)
	const first = `"snapshots":[{"group":0,"from":"n1","to":"n3","sent_bytes":1,"total_bytes":2,"interrupted":true},`
	if err != nil || !strings.Contains(string(encoded), first) || len(doc.Snapshots) != 3 {
		t.Errorf("got %s, %v; want three snapshots, and %s", encoded, err, first)
	}
}
