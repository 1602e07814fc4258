package admin

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

func nodeNames(nodes []placement.Node) string {
	var names []string
	for _, n := range nodes {
		names = append(names, n.ID+string(n.State))
	}
	return strings.Join(names, " ")
}

func TestShrinkRemovesAllSurplusNodesOrNone(t *testing.T) {
	t.Parallel()
	s := clitest.NewShellOf(t, 5) // there is no n0, so NUMBER 4 keeps three
	s.Put(t, "", "kept", "1")
	check := func(args string, code int, message, nodes string) {
		t.Helper()
		o := s.Run(t, strings.Fields("cluster shrink --prefix n "+args)...)
		o.Check(t, code, o.Out, message)
		got := nodeNames(s.Cluster.Map().Nodes)
		if got != nodes {
			t.Fatalf("after shrink %s, the nodes are %s; want %s", args, got, nodes)
		}
	}
	const all = "n1 n2 n3 n4 n5"
	check("0", console.ExitUsage, "1 or more", all)
	check("3", console.ExitUsage, "cannot leave", all)
	check("4 --dry-run", console.ExitDone, "to copy", all)
	if s.Cluster.Served(op.CodeSetNode) != 0 {
		t.Fatal("a node was changed without a plan")
	}
	faultFor := func(change clusterop.SetNode, fault proxy.Fault) {
		s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
			if req.Op == op.Op(change) {
				return &fault
			}
			return nil
		})
	}
	faultFor(clusterop.SetNode{Node: "n5", State: "leaving"}, proxy.Fault{Err: op.Invalid("node", "no room")})
	check("4", console.ExitUsage, "the drain is cancelled", all)

	faultFor(clusterop.SetNode{Node: "n4", State: "removed"}, proxy.Fault{Cut: true})
	check("4", console.ExitDone, "n5 is removed", "n1 n2 n3")
	check("4", console.ExitDone, "no node has to leave", "n1 n2 n3")
	s.Run(t, "get", "kept").Check(t, console.ExitDone, "1", "")
}

func TestShrinkChoosesNodesByNumber(t *testing.T) {
	t.Parallel()
	m := placement.Map{Nodes: []placement.Node{{ID: "a-0"}, {ID: "a-11"}, {ID: "a-2"}, {ID: "a-3"}, {ID: "a-witness-7"}, {ID: "b-9"}}}
	surplus, err := surplusNodes(m, "a-", 3)
	if err != nil || nodeNames(surplus) != "a-11 a-3" {
		t.Errorf("got %s, %v; want a-11 and a-3", nodeNames(surplus), err)
	}
	_, err = surplusNodes(m, "a", 3)
	if err == nil {
		t.Error("a prefix of no node was accepted")
	}
}

func TestShrinkNeedsTheNodesThatStay(t *testing.T) {
	t.Parallel()
	m := placement.Map{Nodes: []placement.Node{{ID: "n0"}, {ID: "n1"}, {ID: "n2"}}}
	report := placement.Report{Silent: map[string]bool{"n1": true}}
	_, err := planShrink(m, m.Nodes[2:], report)
	if err == nil || !strings.Contains(err.Error(), "n1 would stay") || !majorityAnswers(m, report) {
		t.Errorf("got %v; want a majority, and a refusal that names n1", err)
	}
	report.Silent["n2"] = true
	if majorityAnswers(m, report) {
		t.Error("one of three nodes counts as a majority")
	}
}
