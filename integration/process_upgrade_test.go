package integration

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/client"
)

var beforeFlag = flag.String("before", "HEAD^", "the `COMMIT` whose program a rolling upgrade begins with")

// buildBefore builds the program of the commit before this one. Without history the path is "".
// The old sources lie over those of today, so that Go compiles only packages that have changed.
var buildBefore = sync.OnceValues(func() (string, error) {
	if _, err := git("rev-parse", "--verify", "--quiet", *beforeFlag); err != nil {
		return "", nil
	}
	dir, err := scratch()
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "before.json")
	if err := writeOverlay(overlay, *beforeFlag); err != nil {
		return "", err
	}
	return build("ringraft-before", "-overlay="+overlay)
})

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

// TestRollingUpgradeAndBack brings a cluster from the program of the commit before to this one, node
// by node, and back, while all workloads run. Each program starts from what the other one has
// written: log, snapshot and cluster map.
func TestRollingUpgradeAndBack(t *testing.T) {
	t.Parallel()
	before := built(t, buildBefore)
	if before == "" {
		t.Skipf("there is no commit %s to build: the sources come without git's history", *beforeFlag)
	}
	c := newCluster(t, 3, "--groups", "3")
	for _, node := range c.nodes {
		node.program = before
		node.start()
	}
	c.connect()
	n := newLiveNemesis(c)
	loads := workloads()
	stop := sync.OnceFunc(n.begin(loads, client.Config{}))
	defer stop()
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
	n.judge(loads)
	t.Log(n.tally)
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
