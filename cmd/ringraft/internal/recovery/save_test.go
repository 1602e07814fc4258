package recovery

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/gofrs/flock"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
)

// fill stores 5 MiB in one group, so a backup has several parts. They cannot be compressed.
func fill(t *testing.T, s *clitest.Shell) {
	t.Helper()
	value := make([]byte, 1<<20)
	for i := range 5 {
		_, _ = rand.Read(value)
		s.Put(t, string(value), fmt.Sprint("{a}", i), "-")
	}
}

// TestInterruptedBackupsGoOn, wherever they were cut off. Until they are complete, they are no backups.
func TestInterruptedBackupsGoOn(t *testing.T) {
	t.Parallel()
	s, dir := clitest.NewShell(t), t.TempDir()
	fill(t, s)
	whole := filepath.Join(dir, "whole")
	s.Run(t, "snapshot", "save", whole).Check(t, console.ExitDone, "", "")
	want := s.Run(t, "snapshot", "inspect", whole, "-o", "json")
	b, err := os.ReadFile(whole)
	if err != nil || want.Code != console.ExitDone {
		t.Fatal(err, want)
	}
	interrupt := func(name string, length int) (file string) {
		file = filepath.Join(dir, name)
		if err := os.WriteFile(file+partEnd, b[:length], 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	for _, length := range []int{1000, len(b) / 4, len(b) / 2, len(b) - 30, len(b) - 1, len(b)} {
		file := interrupt(fmt.Sprint(length), length)
		if length < len(b) {
			s.Run(t, "snapshot", "verify", file+partEnd).Check(t, console.ExitFailed, "", "cut off")
		}
		s.Run(t, "snapshot", "save", file, "--resume").Check(t, console.ExitDone, "", "")
		if got := s.Run(t, "snapshot", "inspect", file, "-o", "json"); got != want {
			t.Errorf("resumed after %d of %d bytes: %+v, want %+v", length, len(b), got, want)
		}
		s.Run(t, "snapshot", "save", file, "--resume").Check(t, console.ExitUsage, "", "nothing to resume")
	}
	s.Run(t, "snapshot", "save", interrupt("short", 9), "--resume").Check(t, console.ExitFailed, "", "not a Ringraft backup")

	file := interrupt("elsewhere", len(b)/2)
	clitest.NewShell(t).Run(t, "snapshot", "save", file, "--resume").Check(t, console.ExitUnavailable, "", "begin a new backup")
	busy := flock.New(file + partEnd)
	if locked, err := busy.TryLock(); err != nil || !locked {
		t.Fatal(locked, err)
	}
	s.Run(t, "snapshot", "save", file).Check(t, console.ExitUsage, "", "another process")
	if err := busy.Close(); err != nil {
		t.Fatal(err)
	}
	s.Run(t, "snapshot", "save", file, "--resume").Check(t, console.ExitDone, "", "")
}

func TestABackupCanBeResumedAfterRightsWereMissing(t *testing.T) {
	t.Parallel()
	s, file := clitest.NewShell(t), filepath.Join(t.TempDir(), "backup")
	s.Disturb(op.CodeReadSaved, proxy.Fault{Err: &op.Error{Kind: op.KindForbidden}})
	s.Run(t, "snapshot", "save", file).Check(t, console.ExitFailed, "", "--resume")
	s.Cluster.Intercept(nil)
	s.Run(t, "snapshot", "save", file, "--resume").Check(t, console.ExitDone, "", "")
}
