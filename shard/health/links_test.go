package health

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// stop ends the process of a node, as the others report that.
func stop(nodes []clusterop.NodeStatus, i int) {
	nodes[i] = clusterop.NodeStatus{Node: nodes[i].Node, State: StateDown}
	for k, s := range nodes {
		if s.State != StateDown {
			nodes[k].Links = append(s.Links, clusterop.Link{To: nodes[i].Node, Error: "connection refused", Refused: true})
		}
	}
}

// breakLinks takes routes such as "1>2".
func breakLinks(nodes []clusterop.NodeStatus, routes string) {
	for route := range strings.FieldsSeq(routes) {
		from := &nodes[route[0]-'1']
		from.Links = append(from.Links, clusterop.Link{To: "n" + route[2:], Error: "timeout"})
	}
}

func TestDiagnosisNamesLinksWithTheirDirectionAndError(t *testing.T) {
	t.Parallel()
	const advice = ": these nodes run, so check the network and the firewalls between them, and stop no node"
	silence := func(nodes []clusterop.NodeStatus, i int) {
		nodes[i] = clusterop.NodeStatus{Node: nodes[i].Node, State: StateDown}
	}
	for name, test := range map[string]struct {
		routes string
		change func(nodes []clusterop.NodeStatus)
		want   string
	}{
		"both ways":         {"2>3 3>2", nil, "degraded: n2 and n3 cannot reach each other (from n2 to n3: timeout)" + advice},
		"one way":           {"3>2", nil, "degraded: n3 cannot reach n2 (from n3 to n2: timeout)" + advice},
		"an isolated node":  {"2>1 2>3 1>2 3>2", nil, "degraded: n2 is cut off from n1 and n3 in both directions (from n2 to n1: timeout)" + advice},
		"a closed firewall": {"1>2 3>2", nil, "degraded: n1 and n3 cannot reach n2 (from n1 to n2: timeout)" + advice},
		"a silent node": {"1>3 2>3", func(n []clusterop.NodeStatus) { silence(n, 2) },
			"degraded: n3 does not answer (from n1 to n3: timeout); check the network, and whether it runs"},
		"a silent majority may be serving": {"1>2 1>3", func(n []clusterop.NodeStatus) { silence(n, 1); silence(n, 2) },
			"unavailable: groups 1, 2 and meta have no majority: n2 and n3 do not answer (from n1 to n2: timeout); check the network, and whether they run"},
		"a stopped majority is not": {"", func(n []clusterop.NodeStatus) { stop(n, 1); stop(n, 2) },
			"unavailable: groups 1, 2 and meta have no majority: n2 and n3 do not answer; start them again; " + remedy(0)},
		"loss": {"", func(n []clusterop.NodeStatus) {
			n[0].Links = []clusterop.Link{{To: "n2", Back: clusterop.Packets{Sent: 200, Lost: 10}}}
		}, "degraded: packets from n2 to n1 are lost (5% from n2 to n1): check the network between them"},
		"a few lost packets": {"", func(n []clusterop.NodeStatus) {
			n[0].Links = []clusterop.Link{{To: "n2", Out: clusterop.Packets{Sent: 20, Lost: 3}}}
		}, "healthy: 3 nodes, 2 groups"},
		"a blocked port": {"", func(n []clusterop.NodeStatus) {
			n[1].Fitness = clusterop.Fitness{Fault: clusterop.BlockedPort, Reason: "why"}
		}, "degraded: a port for clients is blocked on n2 (why): clients are sent to other nodes; check its firewall"},
		"a port that is open again": {"", func(n []clusterop.NodeStatus) {
			n[1].Fitness = clusterop.Fitness{Fault: clusterop.BlockedPort, Recovering: true}
		}, "healthy: 3 nodes, 2 groups"},
		"a follower lacks few entries, and many bytes": {"", func(n []clusterop.NodeStatus) {
			n[0].Replicas[1].CloseFrom = 4990
			n[1].Replicas[1].Applied = 4980
		}, "degraded: n2 has not caught up with group 1 yet: stop no other node"},
	} {
		m, nodes := healthyCluster(t)
		breakLinks(nodes, test.routes)
		if test.change != nil {
			test.change(nodes)
		}
		if h := Diagnose(m, nodes); h.String() != test.want || len(h.Problems) > 1 {
			t.Errorf("%s: %q and %v, want only %q", name, h, h.Problems, test.want)
		}
	}
}

func TestANodeIsNeededIfTheOthersAreCutApart(t *testing.T) {
	t.Parallel()
	m, nodes := healthyCluster(t)
	breakLinks(nodes, "2>3")
	for node, want := range map[string]int{"n1": 3, "n2": 0, "n3": 0} {
		if groups := groupsNeeding(node, m, nodes); len(groups) != want {
			t.Errorf("the groups %v need %s, want %d", groups, node, want)
		}
	}
}

func TestNoticesNameWhatAGroupDependsOn(t *testing.T) {
	t.Parallel()
	for zones, want := range map[string][]string{
		"abc": nil,
		"aba": {"the loss of zone a would stop groups 1, 2 and meta"},
		"   ": nil,
	} {
		m, nodes := healthyCluster(t)
		for i := range m.Nodes {
			m.Nodes[i].Zone = strings.TrimSpace(zones[i : i+1])
		}
		h := Diagnose(m, nodes)
		if h.State() != Healthy || !slices.EqualFunc(h.Notices, want, strings.HasPrefix) {
			t.Errorf("zones %q: %s, with the notices %q; want healthy, and %q", zones, h, h.Notices, want)
		}
	}

	members := []placement.Node{{ID: "n1", Machine: "a"}, {ID: "n2", Machine: "b"}, {ID: "n3", Machine: "c"}}
	m, err := placement.New("c", members, 1, 1, placement.Settings{})
	if err != nil {
		t.Fatal(err)
	}
	holder, _ := m.Node(m.Groups[0].Replicas[0].Node)
	want := []string{"the loss of machine " + holder.Machine + " would stop group 1"}
	if got := Diagnose(m, nil).Notices; !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("one replica: %q, want %q", got, want)
	}
}
