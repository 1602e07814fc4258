package process

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// TestSnapshotsAreTakenOnDemand sends SIGUSR1, long before a snapshot would be due, and
// kills the node once it has one: it comes back with all it had.
func TestSnapshotsAreTakenOnDemand(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3, "--groups", "1")
	c.Set("a", "1")
	n := c.Nodes[0]
	takeSnapshot(n)
	c.Set("b", "2")
	n.Kill()
	n.Start()
	c.WaitCaughtUp()
	c.Want("a", "1")
	c.Want("b", "2")
}

// takeSnapshot has the node take a snapshot of group 1, and returns its directory.
func takeSnapshot(n *livecluster.Node) string {
	n.T.Helper()
	n.Signal(syscall.SIGUSR1)
	var found []string
	suite.Eventually(n.T, "there is a snapshot", func() (err error) {
		found, err = filepath.Glob(filepath.Join(n.Data, "groups", "1.*", "snapshots", "*[0-9]"))
		if err == nil && len(found) != 1 {
			err = fmt.Errorf("there are %q", found)
		}
		return err
	})
	return found[0]
}

// TestDamageIsNamedAndMended: a single node that finds a damaged file does not start, and names it. It
// starts once the file is as it was or, where the error says so, is gone.
func TestDamageIsNamedAndMended(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 1, "--groups", "1", "--replicas", "1")
	c.Set("a", "1")
	n := c.Nodes[0]
	state, clusterMap := filepath.Join(takeSnapshot(n), "state.bin"), filepath.Join(n.Data, "cluster-map")
	n.Kill()
	for _, path := range []string{state, clusterMap} {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		damaged := bytes.Clone(content)
		damaged[len(damaged)/2] ^= 1
		if err := os.WriteFile(path, damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		n.Refuse(path)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Remove(clusterMap); err != nil { // as the error says
		t.Fatal(err)
	}
	n.Start()
	c.WaitCaughtUp()
	c.Want("a", "1")
}
