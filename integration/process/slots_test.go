package process

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
)

// runAt runs a program as a client of the cluster, and looks for a text in its output.
func runAt(c *livecluster.Cluster, program string, succeeds bool, text string, args ...string) {
	c.T.Helper()
	cmd := exec.CommandContext(c.T.Context(), program, args...)
	cmd.Env = cluster.Env("RINGRAFT_TIMEOUT=2m", "RINGRAFT_ENDPOINTS="+strings.Join(c.Endpoints(), ","))
	out, err := cmd.CombinedOutput()
	if (err == nil) != succeeds || !strings.Contains(string(out), text) {
		c.T.Fatalf("%s %q: %v: %s; want %q", program, args, err, out, text)
	}
}

// The command line of a release is built on its Go client.
func TestReleasesRefuseRedisSlots(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	old := cluster.ProgramAt(t, release120)
	archive := t.TempDir()
	c := livecluster.Start(t, 1, "--slots", "redis", "--archive", archive)
	c.Set("key", "value")
	for _, commit := range []string{release100, release110, release120} {
		runAt(c, cluster.ProgramAt(t, commit), false, "update the Go client", "get", "key")
	}
	runAt(c, livecluster.Program(t), true, `"hash":"redis"`, "cluster", "status", "-o", "json")

	file := filepath.Join(t.TempDir(), "backup")
	runAt(c, livecluster.Program(t), true, "", "snapshot", "save", file)
	runAt(c, old, false, "newer format", "snapshot", "verify", file)
	suite.Eventually(t, "the archive is created", func() error {
		_, err := os.Stat(filepath.Join(archive, "ringraft-archive.json"))
		return err
	})
	runAt(c, old, false, "newer format", "snapshot", "verify", archive)

	node := c.Nodes[0]
	node.Stop()
	node.Args = livecluster.ServerArgs(node, node.ID+"="+node.Peer)
	node.Program = old
	node.Start()
	if code := node.Wait(); code == 0 || node.LogHas("start the version that wrote it") != nil {
		t.Errorf("release 1.2.0 ends with %d: %s", code, node.WholeLog())
	}
	node.Program = livecluster.Program(t)
	node.Start()
	c.WaitReady()
	c.Want("key", "value")
}

func TestAReleaseFormsNoClusterWithRedisSlots(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	old := cluster.ProgramAt(t, release120)
	c := livecluster.New(t, 2)
	c.Nodes[0].Program = old
	c.Nodes[1].Args = append(c.Nodes[1].Args, "--slots", op.RedisHash.String())
	for _, node := range c.Nodes {
		node.Start()
	}
	suite.Eventually(t, "the node that asks first gives up", func() error {
		if c.Nodes[0].LogHas("the same version and the same --slots") == nil {
			return nil
		}
		return c.Nodes[1].LogHas("n1 runs a version without --slots redis")
	})
	for _, node := range c.Nodes {
		if node.LogHas("belongs to a cluster now") == nil {
			t.Errorf("%s has formed a cluster", node.ID)
		}
		node.End()
	}
}

// slotFlags returns the flags of make run and of compose.yaml that decide the hash.
func slotFlags(t *testing.T) map[string][]string {
	find := func(file, pattern string) [][]string {
		text, err := os.ReadFile(filepath.Join("../..", file))
		if err != nil {
			t.Fatal(err)
		}
		return regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1)
	}
	flags := map[string][]string{"make run": {"--groups", "1"}, "compose": {"--groups", "4", "--resp-cluster", "127.0.0.1:0"}}
	for _, found := range find("Makefile", `ringraft dev .*--slots (\w+)`) {
		flags["make run"] = append(flags["make run"], "--slots", found[1])
	}
	for _, found := range find("deploy/docker/compose.yaml", `RINGRAFT_SLOTS: (\w+)`) {
		flags["compose"] = append(flags["compose"], "--slots", found[1])
	}
	return flags
}

func TestOldClientsUseNewClustersWithCompatibleSlots(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	old := cluster.ProgramAt(t, release120)
	c := livecluster.Start(t, 1, "--groups", "4", "--resp-cluster", "127.0.0.1:0", "--slots", "compatible")
	runAt(c, old, true, "", "set", "{user}:name", "ann")
	c.Want("{user}:name", "ann")
	runAt(c, old, true, "{user}:name", "scan", "{user}:") // the client computes the slot
}

// Release 1.3.0 has formed these clusters with Redis's slots.
func TestMakeRunAndComposeOpenClustersWithRedisSlots(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.Start(t, 1, "--slots", "redis")
	c.Set("key", "value")
	node := c.Nodes[0]
	for _, flags := range slotFlags(t) {
		node.Stop()
		node.Args = append(node.ServerArgs(node.ID+"="+node.Peer), flags...)
		node.Start()
		c.WaitReady()
		c.Want("key", "value")
	}
}
