package process

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// TestOneNodeGoesOnAfterTheOthersAreLost, and not before. A second recovery changes nothing.
func TestOneNodeGoesOnAfterTheOthersAreLost(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3, "--groups", "1")
	c.Set("kept", "1")
	c.WaitCaughtUp()
	left, ringraft := c.Nodes[0], c.CommandLine()
	recovers := func(answer, want string) {
		t.Helper()
		_, said, code := ringraft.Run([]byte(answer+"\n"), "recover", "--id", left.ID, "--data", left.Data)
		if !strings.Contains(said, want) || (code == 0) != (want == "is declared lost") {
			t.Fatalf("recover: exit code %d, %s; want %q", code, said, want)
		}
	}
	recovers("n1", "locked by another process")
	left.Stop()
	recovers("n1", "n2 at "+c.Nodes[1].Peer)
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	recovers("no", "nothing was changed")
	recovers("n1", "is declared lost")
	recovers("n1", "has not lost its majority")
	left.Start()
	suite.Eventually(t, "n1 goes on alone", func() error {
		_, err := c.Client.Set(t.Context(), "new", []byte("2"))
		return err
	})
	c.Want("kept", "1")
}
