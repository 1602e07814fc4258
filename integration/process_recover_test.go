package integration

import (
	"strings"
	"testing"
)

// TestOneNodeGoesOnAfterTheOthersAreLost, and not before. A second recovery changes nothing.
func TestOneNodeGoesOnAfterTheOthersAreLost(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--groups", "1")
	c.set("kept", "1")
	c.waitCaughtUp()
	left, ringraft := c.nodes[0], c.commandLine()
	recovers := func(answer, want string) {
		t.Helper()
		_, said, code := ringraft.run([]byte(answer+"\n"), "recover", "--id", left.ID, "--data", left.Data)
		if !strings.Contains(said, want) || (code == 0) != (want == "is declared lost") {
			t.Fatalf("recover: exit code %d, %s; want %q", code, said, want)
		}
	}
	recovers("n1", "locked by another process")
	left.stop()
	recovers("n1", "n2 at "+c.nodes[1].Peer)
	c.nodes[1].kill()
	c.nodes[2].kill()
	recovers("no", "nothing was changed")
	recovers("n1", "is declared lost")
	recovers("n1", "has not lost its majority")
	left.start()
	eventually(t, "n1 goes on alone", func() error {
		_, err := c.client.Set(t.Context(), "new", []byte("2"))
		return err
	})
	c.want("kept", "1")
}
