package admin

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// reader is told what a command prints.
type reader func(text string)

func (r reader) Write(b []byte) (int, error) {
	r(string(b))
	return len(b), nil
}

// moving answers for the cluster: it is healthy, and a replica moves from n1 to n3 until that was printed so often. The result
// has to read the output.
func moving(s *clitest.Shell, times int64) reader {
	still := s.Cluster.Map()
	moves := still
	moves.Groups = slices.Clone(still.Groups)
	moves.Groups[0].Change = &placement.Change{ID: 1, Add: placement.Replica{Node: "n3", Generation: 1}, Drop: &placement.Replica{Node: "n1", Generation: 1}, Why: "is leaving"}
	var printed atomic.Int64
	s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		switch n := printed.Load(); {
		case req.Op.Code() == op.CodeMap && n < times:
			return answer(moves)
		case req.Op.Code() == op.CodeMap:
			return answer(still)
		case req.Op.Code() == op.CodeStatus:
			nodes := inStates(still, "up", "up", "up")
			nodes[0].Replicas[1].Progress = &clusterop.Progress{Step: "copying", Sent: (n + 1) << 29, Size: 2 << 30, Left: 9000}
			return answer(nodes)
		}
		return nil
	})
	return func(text string) { printed.Add(int64(strings.Count(text, "n3"))) }
}

// TestClusterWatchUntilSettled: each kind of output shows the move, and the end.
func TestClusterWatchUntilSettled(t *testing.T) {
	t.Parallel()
	const healthy, move = `healthy: 3 nodes, 4 groups`, `group 1: the replica on n1, which is leaving, moves to n3`
	for name, test := range map[string]struct {
		terminal bool
		args     string
		times    int64  // that the move is printed, before it is over
		want     string // a regular expression
	}{
		"lines": {false, "", 1, healthy + "\nnow: " + move + "\nover: " + move + "\n"},
		"a terminal": {true, "", 2, `\x1b\[J\x1b\[\?7l` + healthy + `\n  25% \|█████ +\| 512.0 MiB of 2.0 GiB, 9 s left  ` + move + `\n\x1b\[\?7h` +
			`\x1b\[2A\x1b\[J\x1b\[\?7l` + healthy + `\n  50% \|██████████ +\| 1.0 of 2.0 GiB, 9 s left  ` + move + `\n\x1b\[\?7h` +
			`\x1b\[2A\x1b\[J\x1b\[\?7l` + healthy + `\n\x1b\[\?7h`},
		"JSON": {true, "-o json", 2, `{"state":"healthy","summary":"` + healthy + `","settled":false,"changes":\[{"group":1,"from":"n1","to":"n3",.*"sent_bytes":536870912,.*}\]}\n` +
			`{.*"sent_bytes":1073741824,.*}\n{"state":"healthy","summary":"` + healthy + `","settled":true,"changes":\[\]}\n`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := clitest.NewShellOf(t, 3)
			o := clitest.Invocation{Env: s.Env, Terminal: test.terminal, Also: moving(s, test.times)}.Run(t, append([]string{"cluster", "watch", "--until-settled"}, strings.Fields(test.args)...)...)
			if o.Code != console.ExitDone || !regexp.MustCompile("^"+test.want+"$").MatchString(o.Out) || o.Err != "" {
				t.Errorf("exit code %d, messages %q, output\n%q\nwant\n%q", o.Code, o.Err, o.Out, test.want)
			}
		})
	}
}

// TestClusterWatchEndsWithAnInterrupt: only a script that waits for the end is told that it has not come.
func TestClusterWatchEndsWithAnInterrupt(t *testing.T) {
	t.Parallel()
	for args, code := range map[string]int{"cluster watch": console.ExitDone, "cluster watch --until-settled": console.ExitFailed} {
		s := clitest.NewShellOf(t, 3)
		ctx, interrupt := context.WithCancel(t.Context())
		moving(s, 99)
		if o := (clitest.Invocation{Env: s.Env, Also: reader(func(string) { interrupt() })}).RunIn(ctx, t, strings.Fields(args)...); o.Code != code {
			t.Errorf("%s: exit code %d, want %d; output %q, messages %q", args, o.Code, code, o.Out, o.Err)
		}
	}
}

func TestClusterEvents(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "cluster", "config", "set", "max-bytes", "1GiB").Check(t, console.ExitDone, "", "")
	o := s.Run(t, "cluster", "events")
	want := regexp.MustCompile(`^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ the cluster has formed; number of nodes: 1\n\d\S+Z max-bytes is 1GiB now\n$`)
	if o.Code != console.ExitDone || !want.MatchString(o.Out) {
		t.Errorf("exit code %d, output %q, messages %q", o.Code, o.Out, o.Err)
	}
	o = s.Run(t, "cluster", "events", "-o", "json")
	want = regexp.MustCompile(`^{"number":1,"time":\d+,"event":"cluster-formed","value":"1"}\n{"number":2,"time":\d+,"event":"setting-changed","setting":"max-bytes","value":"1GiB"}\n$`)
	if o.Code != console.ExitDone || !want.MatchString(o.Out) {
		t.Errorf("exit code %d, output %q, messages %q", o.Code, o.Out, o.Err)
	}
}

// TestClusterEventsFollow until an interrupt, which is no failure.
func TestClusterEventsFollow(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		switch o, _ := req.Op.(clusterop.History); {
		case o.After == 1: // the first event was printed
			return &proxy.Fault{Edit: func(res op.Result) op.Result {
				s.Run(t, "cluster", "config", "set", "max-bytes", "1GiB")
				return res
			}}
		case o.After == 2:
			interrupt()
		}
		return nil
	})
	o := clitest.Invocation{Env: s.Env}.RunIn(ctx, t, "cluster", "events", "--follow")
	if o.Code != console.ExitDone || strings.Count(o.Out, "\n") != 2 || !strings.Contains(o.Out, "max-bytes is 1GiB now") {
		t.Errorf("exit code %d, output %q, messages %q", o.Code, o.Out, o.Err)
	}
}
