package recovery

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

func TestRestoreBorrowsMemoryForALargeTag(t *testing.T) {
	t.Parallel()
	source := clitest.NewShell(t)
	file := filepath.Join(t.TempDir(), "b")
	value := strings.Repeat("x", 500_000)
	for i := range 10 {
		source.Put(t, value, fmt.Sprint("{tag}", i), "-")
	}
	source.Run(t, "snapshot", "save", file).Check(t, 0, "", "")

	target := clitest.NewShell(t)
	target.Run(t, "cluster", "config", "set", "maxmemory", "4MiB").Check(t, 0, "", "")
	target.Run(t, "snapshot", "restore", file).Check(t, console.ExitCondition, "", "too small")
	target.Run(t, "cluster", "config", "set", "maxmemory", "8MiB").Check(t, 0, "", "")
	if o := target.Run(t, "snapshot", "restore", file); o.Code != 0 {
		t.Fatalf("restore: %+v", o)
	}
	for i := range 10 {
		if o := target.Run(t, "get", fmt.Sprint("{tag}", i)); !strings.HasPrefix(o.Out, value) {
			t.Errorf("key %d has %d bytes, want %d", i, len(o.Out), len(value))
		}
	}
}
