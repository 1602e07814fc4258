package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/server"
)

func TestMayStopAnswersByItsExitCode(t *testing.T) {
	t.Parallel()
	three := server.NewLocal(t, server.LocalConfig{Nodes: 3})
	await := func(c *server.Local, args string, code int, text string) {
		t.Helper()
		line := strings.Fields("cluster may-stop " + args + " --endpoints " + strings.Join(c.Endpoints(), ","))
		suite.Eventually(t, args, func() error {
			got := clitest.Invocation{}.Run(t, line...)
			if got.Code != code || !strings.Contains(got.Out, text) {
				return fmt.Errorf("got %+v, want exit code %d and %q", got, code, text)
			}
			return nil
		})
	}
	await(three, "n2", console.ExitDone, "n2 may stop\n")
	await(three, "n9", console.ExitNotFound, "no node")
	three.Stop("n1")
	await(three, "n2", console.ExitCondition, "no working majority, since n1 is stopping or down")
	await(three, "n2 -o json", console.ExitCondition, `{"node":"n2","may_stop":false,"summary":"n2 must not stop: `)
	await(three, "n1", console.ExitDone, "n1 may stop\n")
	three.Start("n1")
	await(three, "n2", console.ExitDone, "n2 may stop\n")

	await(server.NewLocal(t, server.LocalConfig{Nodes: 2}), "n1", console.ExitDone, "can cause an outage")
}
