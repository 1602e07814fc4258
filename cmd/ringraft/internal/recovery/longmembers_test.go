package recovery

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/integration/testkit/short"
)

// TestABackupWithLongMembersIsRestored: the members differ only at their ends, so an inner page is larger than a message.
func TestABackupWithLongMembersIsRestored(t *testing.T) {
	short.Skip(t)
	const members = 3
	member := func(i int) string { return strings.Repeat("m", 9<<20) + fmt.Sprint(i) }
	source := clitest.NewDirectShell(t)
	for i := range members {
		wantNumber(t, source, 1, "zadd", "1", member(i))
	}
	file := filepath.Join(t.TempDir(), "backup")
	target := clitest.NewDirectShell(t)
	for _, s := range []struct {
		shell   *clitest.Shell
		command string
	}{{source, "save"}, {target, "restore"}} {
		s.shell.Run(t, "cluster", "config", "set", "move-rate", "1GiB")
		if got := s.shell.Run(t, "snapshot", s.command, file); got.Code != 0 {
			t.Fatalf("%s: %+v", s.command, got)
		}
	}
	for i := range members {
		wantNumber(t, target, int64(i), "zrank", member(i))
	}
	wantNumber(t, target, 1, "zrem", member(1))
	wantNumber(t, target, members-1, "zcard")
}

func wantNumber(t *testing.T, s *clitest.Shell, want int64, command string, args ...string) {
	t.Helper()
	c, err := client.New(t.Context(), client.Config{Endpoints: []string{s.Env["RINGRAFT_ENDPOINTS"]}, RequestTimeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	got, err := c.Command(t.Context(), command, "key", args...)
	if err != nil || got.Number != want {
		t.Fatalf("%s: %d, %v; want %d", command, got.Number, err, want)
	}
}
