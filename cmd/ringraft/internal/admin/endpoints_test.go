package admin

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/server"
)

func TestEndpointsOfDifferentClustersAreUnavailable(t *testing.T) {
	t.Parallel()
	shell := clitest.NewDirectShell(t)
	own := shell.Env["RINGRAFT_ENDPOINTS"]
	other := clitest.StartNode(t, server.Config{Groups: 1}).Native()
	const problem = "the endpoints belong to different clusters"
	for command, code := range map[string]int{"cluster health": console.ExitUnavailable, "cluster status -o json": console.ExitUnavailable, "doctor": 0} {
		got := shell.Run(t, strings.Fields(command+" --endpoints "+own+","+other)...)
		if got.Code != code || !strings.Contains(got.Out, problem) || !strings.Contains(got.Out, other) {
			t.Errorf("%s: %+v, want exit code %d and %q", command, got, code, problem)
		}
		got = shell.Run(t, strings.Fields(command+" --endpoints "+own+","+own)...)
		if strings.Contains(got.Out, problem) {
			t.Errorf("%s with one cluster: %+v", command, got)
		}
	}
}
