package process

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op/compat"
)

const namesTheUpgrade = "ringraft cluster upgrade with release 1.5"

// startOldCluster returns three nodes of an earlier program, with one key.
func startOldCluster(t *testing.T, program string, change func(*livecluster.Cluster)) *livecluster.Cluster {
	c := livecluster.New(t, 3, "--groups", "2")
	change(c)
	for _, node := range c.Nodes {
		node.Program = program
		node.Start()
	}
	suite.Eventually(t, "a client connects", func() (err error) {
		c.Client, err = c.Dial(client.Config{})
		return err
	})
	awaitOld(c, program)
	return c
}

// awaitOld returns once all nodes serve. The Go client could not read keys there.
func awaitOld(c *livecluster.Cluster, program string) {
	c.T.Helper()
	suite.Eventually(c.T, "the old cluster takes a write", func() error { return runOld(c, program, "set", "key", "old") })
	c.WaitCaughtUp()
}

func runOld(c *livecluster.Cluster, program string, args ...string) error {
	cmd := c.CommandLine().Command(args...)
	cmd.Path = program
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%q: %w: %s", args, err, out)
	}
	return nil
}

func restartWith(node *livecluster.Node, program string) {
	node.Stop()
	node.Program = program
	node.Start()
}

// wantRefusal starts a stopped node with this program, which must end and change no file. It then starts the previous program again.
func wantRefusal(t *testing.T, node *livecluster.Node, reason string) {
	t.Helper()
	previous := node.Program
	before := hashFiles(t, node.Data)
	node.Program = livecluster.Program(t)
	node.Refuse(reason)
	if after := hashFiles(t, node.Data); !maps.Equal(after, before) {
		t.Errorf("the files of %s are\n%v, want\n%v", node.ID, after, before)
	}
	node.Program = previous
	node.Start()
}

func hashFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	hashes := map[string]string{}
	files := os.DirFS(dir)
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			hashes[name] = ""
			return err
		}
		content, err := fs.ReadFile(files, name)
		hashes[name] = fmt.Sprintf("%.4x", sha256.Sum256(content))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return hashes
}

// TestAnOldClusterCannotBeRolled, until release 1.5 has raised its level.
func TestAnOldClusterCannotBeRolled(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	old, previous, current := cluster.ProgramAt(t, release140), cluster.ProgramAt(t, release150), livecluster.Program(t)
	c := startOldCluster(t, old, func(*livecluster.Cluster) {})
	first, last := c.Nodes[0], c.Nodes[2]
	_, err := c.Client.Get(t.Context(), "key")
	if !errors.Is(err, client.ErrRefused) || !strings.Contains(err.Error(), namesTheUpgrade) {
		t.Errorf("the Go client says %v, want a refusal that names the upgrade", err)
	}
	first.Stop()
	wantRefusal(t, first, namesTheUpgrade)
	awaitOld(c, old)

	for _, node := range c.Nodes {
		restartWith(node, previous)
		awaitOld(c, previous)
	}
	first.Stop()
	wantRefusal(t, first, namesTheUpgrade)
	awaitOld(c, previous)

	last.Stop()
	last.Wipe()
	last.Program = current
	last.Refuse(namesTheUpgrade)
	last.Wipe()
	last.Program = previous
	last.Start()
	awaitOld(c, previous)

	suite.Eventually(t, "release 1.5 raises the level", func() error { return runOld(c, previous, "cluster", "upgrade") })
	c.Want("key", "old")
	restartWith(first, current)
	c.WaitCaughtUp()
	last.Stop()
	last.Wipe()
	last.Program = current
	last.Start()
	c.WaitCaughtUp()
	c.Want("key", "old")
}

// TestAnOldClusterRaisesItsLevelAfterAFullStop, but not while an old node is only unreachable.
func TestAnOldClusterRaisesItsLevelAfterAFullStop(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	current := livecluster.Program(t)
	c := startOldCluster(t, cluster.ProgramAt(t, release140), func(c *livecluster.Cluster) { c.Nodes[2].MakeWitness() })
	old, witness := c.Nodes[0].Program, c.Nodes[2]
	witness.Stop()
	c.Nodes[0].Pause()
	c.Nodes[1].Pause()
	witness.Program = current
	witness.Start()
	suite.Eventually(t, "the witness waits", func() error { return witness.LogHas("start n1, n2 with this version") })
	c.Nodes[0].Resume()
	c.Nodes[1].Resume()
	if code := witness.Wait(); code != 1 || witness.LogHas(namesTheUpgrade) != nil {
		t.Fatalf("the witness ends with %d: %s", code, witness.Log())
	}
	witness.Program = old
	witness.Start()
	awaitOld(c, old)

	for _, node := range c.Nodes {
		node.Kill()
		node.Program = current
	}
	c.Nodes[0].Start()
	witness.Start()
	suite.Eventually(t, "two of three nodes raise the level", func() error { return c.SetOnce(t.Context(), "other", nil) })
	c.Nodes[1].Start() // with the old map
	c.WaitCaughtUp()
	if level := c.ClusterMap().FeatureLevel; level != compat.Oldest {
		t.Errorf("the feature level is %d, want %d", level, compat.Oldest)
	}
	c.Want("key", "old")
}
