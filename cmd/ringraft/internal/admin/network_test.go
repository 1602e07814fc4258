package admin

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard/linkmatrix"
)

// reportIsolatedFollower lets n3 run, cut off from n1 and n2. Each node answers as it would: n3 takes the others for down.
func reportIsolatedFollower(s *clitest.Shell) {
	const timeout = "dial tcp: i/o timeout"
	m := s.Cluster.Map()
	own := inStates(m, "up", "up", "up")
	own[0].Links = []clusterop.Link{{To: "n2", RoundTrip: 300}, {To: "n3", Error: timeout}}
	own[1].Links = []clusterop.Link{{To: "n1", RoundTrip: 12_000, Out: clusterop.Packets{Sent: 100, Lost: 1}}, {To: "n3", Error: timeout}}
	own[2].Links = []clusterop.Link{{To: "n1", Error: timeout}, {To: "n2", Error: timeout}}
	s.Cluster.Intercept(func(node string, req op.Request) *proxy.Fault {
		asked, isStatus := req.Op.(clusterop.Status)
		if !isStatus {
			return nil
		}
		if asked.All && node == "n3" {
			return answer([]clusterop.NodeStatus{{Node: "n1", State: "down"}, {Node: "n2", State: "down"}, own[2]})
		}
		if asked.All {
			return answer([]clusterop.NodeStatus{own[0], own[1], {Node: "n3", State: "down"}})
		}
		i := slices.IndexFunc(own, func(status clusterop.NodeStatus) bool { return status.Node == node })
		return answer(own[i : i+1])
	})
}

func TestCommandsAskEachNodeForItsLinks(t *testing.T) {
	t.Parallel()
	s := clitest.NewShellOf(t, 3)
	reportIsolatedFollower(s)
	const problem = "n3 is cut off from n1 and n2 in both directions (from n3 to n1: dial tcp: i/o timeout)"
	for _, command := range []string{"cluster health", "cluster status", "doctor"} {
		o := s.Run(t, strings.Fields(command)...)
		if !strings.Contains(o.Out, problem) || strings.Contains(o.Out, "recover") {
			t.Errorf("%s: exit code %d, output %q; want %q, and no word of a recovery", command, o.Code, o.Out, problem)
		}
	}
	s.Run(t, "cluster", "network").Check(t, console.ExitDone, `6 links between 3 nodes: 4 cut, 0 lossy; the median round trip is 12 ms, and the longest 12 ms

FROM \ TO  n1       n2   n3
n1         -        0.3  cut
n2         12 (1%)  -    cut
n3         cut      cut  -

n1 to n3: dial tcp: i/o timeout
n2 to n3: dial tcp: i/o timeout
n3 to n1: dial tcp: i/o timeout
n3 to n2: dial tcp: i/o timeout
`, "")
	var matrix linkmatrix.Matrix
	s.Run(t, "cluster", "network", "n1", "n2", "-o", "json").Parse(t, &matrix)
	if len(matrix.Links) != 2 || matrix.Links[1].RoundTrip != 12_000 || matrix.Links[1].Loss != 0.01 {
		t.Errorf("the links between n1 and n2: %+v", matrix.Links)
	}
	for _, nodes := range []string{"n1", "n1 n9", "n1 n1"} {
		o := s.Run(t, strings.Fields("cluster network "+nodes)...)
		if o.Code != console.ExitUsage {
			t.Errorf("cluster network %s: exit code %d, %q", nodes, o.Code, o.Err)
		}
	}
}

func TestClusterPriority(t *testing.T) {
	t.Parallel()
	s := clitest.NewShellOf(t, 3)
	s.Run(t, "cluster", "priority", "n2", "0").Check(t, console.ExitDone, "", "")
	o := s.Run(t, "cluster", "members")
	if !strings.Contains(o.Out, "PRIORITY") {
		t.Errorf("cluster members shows no priority: %q", o.Out)
	}
	for args, cause := range map[string]string{"n9 1": "n9", "n1 high": "PRIORITY", "n1 2147483648": "2147483647"} {
		o := s.Run(t, strings.Fields("cluster priority "+args)...)
		if o.Code == console.ExitDone || !strings.Contains(o.Err, cause) {
			t.Errorf("cluster priority %s: exit code %d, %q; want an error with %q", args, o.Code, o.Err, cause)
		}
	}
}
