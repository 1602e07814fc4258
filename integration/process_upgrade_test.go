package integration

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/testkit/short"
	"github.com/ringraft/ringraft/op"
)

var beforeFlag = flag.String("before", "HEAD^", "the `COMMIT` whose program a rolling upgrade begins with")

// The commits of release 1.0.0, and of a build before it that cannot run beside later ones.
const release, beforeLevels = "b84eec65", "15f3881a"

// The older programs share few packages with this one, and compile faster without the race detector.
var (
	buildBefore       = sync.OnceValues(func() (string, error) { return buildAt(*beforeFlag, "before", "-race=false") })
	buildRelease      = sync.OnceValues(func() (string, error) { return buildAt(release, "release", "-race=false") })
	buildBeforeLevels = sync.OnceValues(func() (string, error) { return buildAt(beforeLevels, "before-levels", "-race=false") })
)

// buildAt builds the program of a commit. Without that commit the path is "". The old sources lie over those of today, so that Go
// compiles only packages that have changed.
func buildAt(commit, name string, flags ...string) (string, error) {
	if _, err := git("rev-parse", "--verify", "--quiet", commit+"^{commit}"); err != nil {
		return "", nil
	}
	dir, err := scratch()
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, name+".json")
	if err := writeOverlay(overlay, commit); err != nil {
		return "", err
	}
	return build("ringraft-"+name, append(flags, "-overlay="+overlay)...)
}

// oldProgram returns the path of an earlier program. It skips the test if git does not have the commit.
func oldProgram(t *testing.T, commit string, build func() (string, error)) string {
	t.Helper()
	path := built(t, build)
	if path == "" {
		t.Skipf("there is no commit %s to build: the sources come without git's history", commit)
	}
	return path
}

// writeOverlay writes the file that makes the go command see the sources as they were at commit.
func writeOverlay(path, commit string) error {
	root, err := git("rev-parse", "--show-toplevel")
	if err != nil {
		return err
	}
	changed, err := git("diff", "--name-only", "--no-renames", commit)
	if err != nil {
		return err
	}
	added, err := git("ls-files", "--others", "--exclude-standard", "--full-name", ":/")
	if err != nil {
		return err
	}
	replace := map[string]string{} // "" hides a file
	for i, name := range append(strings.Fields(changed), strings.Fields(added)...) {
		old := ""
		if content, err := git("show", commit+":"+name); err == nil {
			old = fmt.Sprintf("%s.%d", path, i)
			if err := os.WriteFile(old, []byte(content), 0o600); err != nil {
				return err
			}
		}
		replace[filepath.Join(strings.TrimSpace(root), name)] = old
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(path, list, 0o600)
}

func git(args ...string) (string, error) {
	out, err := exec.Command("git", args...).Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", strings.Join(args, " "), err)
	}
	return string(out), nil
}

// TestRollingUpgradeAndBack brings a cluster from the program of the commit before, and from that of the release, to this one, node
// by node, and back, while all workloads run. Each program starts from what the other one has
// written: log, snapshot and cluster map.
func TestRollingUpgradeAndBack(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for commit, build := range map[string]func() (string, error){*beforeFlag: buildBefore, release: buildRelease} {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			rollAndBack(t, oldProgram(t, commit, build))
		})
	}
}

func rollAndBack(t *testing.T, before string) {
	c := newCluster(t, 3, "--groups", "3")
	for _, node := range c.nodes {
		node.program = before
		node.start()
	}
	c.connect()
	// That is so after a commit that takes an unreleased level back. Released levels stay: TestClustersOfEarlierReleasesServe needs them.
	if level := c.clusterMap().FeatureLevel; level > op.NewestFeatures {
		t.Skipf("this is no upgrade: the earlier program forms a cluster at feature level %d, and this one knows levels up to %d", level, op.NewestFeatures)
	}
	n := newLiveNemesis(c)
	loads := workloads()
	stop := sync.OnceFunc(n.begin(loads, client.Config{}))
	defer stop()
	journal, dial := newRedisJournal(t, "{journal}"), func(random *rand.Rand) *redisConn {
		conn, err := c.nodes[random.IntN(len(c.nodes))].dialRedis()
		if err != nil {
			return nil
		}
		return &redisConn{conn, bufio.NewReader(conn)}
	}
	stopRedis := journal.begin(1, 4, 40*time.Millisecond, dial)
	defer stopRedis()
	for _, program := range []string{program(t), before} {
		for _, node := range c.nodes {
			n.awaitOperations(200)
			node.renewSnapshot()
			node.stop()
			node.program = program
			node.start()
			c.waitCaughtUpUnderLoad()
		}
	}
	n.awaitOperations(200)
	stop()
	stopRedis()
	n.judge(loads)
	journal.check(dialRedis(t, c.nodes[0].resp))
	t.Log(n.tally)
}

// TestUpgradeFromBeforeLevelsStopsAllNodes: a node that is updated alone says what to do. With all nodes updated, nothing is lost.
func TestUpgradeFromBeforeLevelsStopsAllNodes(t *testing.T) {
	t.Parallel()
	onlyLong(t, "TestClustersOfEarlierReleasesServe in server starts on its data")
	old := oldProgram(t, beforeLevels, buildBeforeLevels)
	c := newCluster(t, 3, "--groups", "3", "--log", "wal")
	for _, node := range c.nodes {
		node.program = old
		node.start()
	}
	c.connect()
	for i := range 20 {
		c.set(fmt.Sprint("key", i), "old")
	}
	first := c.nodes[0]
	first.stop()
	first.program = ""
	first.start()
	eventually(t, "the new node says that the versions do not fit", func() error {
		return errors.Join(first.logHas("the versions do not fit"), first.logHas("stop all nodes"))
	})
	for _, node := range c.nodes {
		node.stop()
	}
	for _, node := range c.nodes {
		node.program = ""
		node.start()
	}
	c.waitReady()
	eventually(t, "the cluster reaches the newest level", func() error {
		if _, err := c.client.Upgrade(t.Context()); c.clusterMap().FeatureLevel != op.NewestFeatures {
			return fmt.Errorf("upgrade: %v", err)
		}
		return nil
	})
	for i := range 20 {
		c.want(fmt.Sprint("key", i), "old")
	}
	c.set("key0", "new")
}

// TestDevServesWhatTheReleaseWrote goes the way of the README's tour in a directory of the release's ringraft dev.
func TestDevServesWhatTheReleaseWrote(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	old := startDevOf(t, oldProgram(t, release, buildRelease))
	cl := old.connect()
	_, setErr := cl.Set(t.Context(), "greeting", []byte("hello"))
	_, addErr := cl.Add(t.Context(), "visits", 11)
	if err := errors.Join(setErr, addErr, cl.Close()); err != nil {
		t.Fatal(err)
	}
	kill(t, old.cmd.Process.Pid, syscall.SIGINT)
	old.wait()

	d := &liveDev{t: t, program: program(t), data: old.data, base: old.base, ended: make(chan struct{})}
	d.start()
	t.Cleanup(d.end)
	d.await("\nready.")
	d.wantThroughFronts("greeting", "hello")
	cl = d.connect()
	kill(t, d.pids()["n2"], syscall.SIGKILL)
	if visits, err := cl.Add(t.Context(), "visits", 1); err != nil || visits != 12 {
		t.Errorf("after the kill: %d visits, %v; want 12", visits, err)
	}
	kill(t, d.cmd.Process.Pid, syscall.SIGINT)
	d.wait()
}

// awaitOperations returns once so many more operations have been done.
func (n *liveNemesis) awaitOperations(more int) {
	n.cluster.t.Helper()
	want := n.tally.done() + more
	eventually(n.cluster.t, "clients go on", func() error {
		if done := n.tally.done(); done < want {
			return fmt.Errorf("%d operations are done, want %d", done, want)
		}
		return nil
	})
}

// renewSnapshot returns once the node has another snapshot of group 1 than before.
func (n *liveNode) renewSnapshot() {
	n.t.Helper()
	all := func() []string {
		found, err := filepath.Glob(filepath.Join(n.data, "groups", "1.*", "snapshots", "*[0-9]"))
		if err != nil {
			n.t.Fatal(err)
		}
		return found
	}
	old := all()
	n.signal(syscall.SIGUSR1)
	eventually(n.t, "there is a new snapshot", func() error {
		if now := all(); len(now) == 0 || slices.Equal(now, old) {
			return fmt.Errorf("there are %q", now)
		}
		return nil
	})
}
