package recovery

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

// TestBackupsGoOnOnceThereIsRoom: the disk is full before the backup is complete.
func TestBackupsGoOnOnceThereIsRoom(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=2m"); err != nil {
		t.Skipf("needs the right to mount a small file system: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Errorf("unmount %s: %v", dir, err)
		}
	})
	s, file := clitest.NewShell(t), filepath.Join(dir, "b")
	fill(t, s)
	s.Run(t, "snapshot", "save", file).Check(t, console.ExitFailed, "", "no space left on device")
	if _, err := os.Stat(file); err == nil {
		t.Error("a part of a backup has the name of a whole one")
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT, "size=16m"); err != nil {
		t.Fatal(err)
	}
	s.Run(t, "snapshot", "save", file, "--resume").Check(t, console.ExitDone, "", "")
	s.Run(t, "snapshot", "verify", file).Check(t, console.ExitDone, "ok\n", "")
}
