package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/gofrs/flock"

	"github.com/ringraft/ringraft/internal/testkit/proxy"
	"github.com/ringraft/ringraft/op"
)

// fill stores 5 MiB in one group, so a backup has several parts. They cannot be compressed.
func (s *shell) fill(t *testing.T) {
	t.Helper()
	value := make([]byte, 1<<20)
	for i := range 5 {
		_, _ = rand.Read(value)
		s.put(t, string(value), fmt.Sprint("{a}", i), "-")
	}
}

// TestInterruptedBackupsGoOn, wherever they were cut off. Until they are complete, they are no backups.
func TestInterruptedBackupsGoOn(t *testing.T) {
	t.Parallel()
	s, dir := newShell(t), t.TempDir()
	s.fill(t)
	whole := filepath.Join(dir, "whole")
	s.run(t, "snapshot", "save", whole).check(t, exitDone, "", "")
	want := s.run(t, "snapshot", "inspect", whole, "-o", "json")
	b, err := os.ReadFile(whole)
	if err != nil || want.code != exitDone {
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
			s.run(t, "snapshot", "verify", file+partEnd).check(t, exitFailed, "", "cut off")
		}
		s.run(t, "snapshot", "save", file, "--resume").check(t, exitDone, "", "")
		if got := s.run(t, "snapshot", "inspect", file, "-o", "json"); got != want {
			t.Errorf("resumed after %d of %d bytes: %+v, want %+v", length, len(b), got, want)
		}
		s.run(t, "snapshot", "save", file, "--resume").check(t, exitUsage, "", "nothing to resume")
	}
	s.run(t, "snapshot", "save", interrupt("short", 9), "--resume").check(t, exitFailed, "", "not a Ringraft backup")

	file := interrupt("elsewhere", len(b)/2)
	newShell(t).run(t, "snapshot", "save", file, "--resume").check(t, exitUnavailable, "", "begin a new backup")
	busy := flock.New(file + partEnd)
	if locked, err := busy.TryLock(); err != nil || !locked {
		t.Fatal(locked, err)
	}
	s.run(t, "snapshot", "save", file).check(t, exitUsage, "", "another process")
	if err := busy.Close(); err != nil {
		t.Fatal(err)
	}
	s.run(t, "snapshot", "save", file, "--resume").check(t, exitDone, "", "")
}

func TestABackupCanBeResumedAfterRightsWereMissing(t *testing.T) {
	t.Parallel()
	s, file := newShell(t), filepath.Join(t.TempDir(), "backup")
	s.disturb(op.CodeReadSaved, proxy.Fault{Err: &op.Error{Kind: op.KindForbidden}})
	s.run(t, "snapshot", "save", file).check(t, exitFailed, "", "--resume")
	s.cluster.Intercept(nil)
	s.run(t, "snapshot", "save", file, "--resume").check(t, exitDone, "", "")
}
