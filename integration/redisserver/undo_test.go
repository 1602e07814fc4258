package redisserver

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// The bound applies to a whole process, so the node must have another one.
func TestUndoAndHistoryRefuseWithoutMemory(t *testing.T) {
	t.Parallel()
	n := startInstance(t, cluster.Program(t), "", "RINGRAFT_ARCHIVE="+t.TempDir())
	_, _ = n.try("out", "history", "large") // it waits until the archive has begun
	n.do("SET", "large", strings.Repeat("x", 12<<20))
	n.do("FLUSHALL")
	for _, tc := range []struct {
		line, text string
		code       int
	}{
		{"undo large --to before-flush --yes --memory 1MiB", "--memory allows 1.0 MiB", 4},
		{"history large -o json --memory 1MiB", "too little memory", 4},
		{"undo large --to before-flush --memory much", "--memory", 2},
	} {
		messages, err := n.try("out", strings.Fields(tc.line)...)
		exit, failed := errors.AsType[*exec.ExitError](err)
		if !failed || exit.ExitCode() != tc.code || !strings.Contains(messages, tc.text) {
			t.Errorf("%s: %v, %q; want exit code %d with %q", tc.line, err, messages, tc.code, tc.text)
		}
	}
	n.expect("DBSIZE => (0)")
}
