package redisclients

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// TestAFlushedQueueComesBack while its BullMQ worker stays connected.
func TestAFlushedQueueComesBack(t *testing.T) {
	t.Parallel()
	needPackages(t)
	d := startWithSentinels(t, "--with-archive")
	ringraft := cluster.Program(t)
	script := exec.CommandContext(t.Context(), "node", "undo.js", fmt.Sprint(5**numJobs),
		ringraft, "undo", "bull:mails:", "--to", "before-flush", "--yes", "--timeout", patience.String(), "--endpoints", d.Native(1))
	script.Dir = needPackages(t)
	script.Env = append(script.Environ(), "ADDRESS="+d.address(1))
	out, err := script.CombinedOutput()
	if want := fmt.Sprintf("%d jobs have run\n", 5**numJobs); err != nil || !strings.HasSuffix(string(out), want) {
		t.Errorf("%v; got:\n%s\nwant %q", err, out, want)
	}
}

// TestOldAndNewJobsRunAfterAFlush follows the recipe in docs/reference/backups.md.
func TestOldAndNewJobsRunAfterAFlush(t *testing.T) {
	t.Parallel()
	needPackages(t)
	d := startWithSentinels(t, "--with-archive")
	ringraft := cluster.Program(t)
	script := exec.CommandContext(t.Context(), "node", "undo-both.js", fmt.Sprint(*numJobs),
		ringraft, "--timeout", patience.String(), "--endpoints", d.Native(1))
	script.Dir = needPackages(t)
	script.Env = append(script.Environ(), "ADDRESS="+d.address(1))
	out, err := script.CombinedOutput()
	if want := fmt.Sprintf("%d old and new jobs have run once\n", *numJobs); err != nil || !strings.HasSuffix(string(out), want) {
		t.Errorf("%v; got:\n%s\nwant %q", err, out, want)
	}
}
