package storage

import (
	"path/filepath"
	"strings"
	"testing"
)

func openBoundedDir(t *testing.T, path string, bound int64) *Dir {
	t.Helper()
	cfg := testConfig()
	cfg.MaxBytes = bound
	return openDirWith(t, path, cfg)
}

func measuredRoom(t *testing.T, d *Dir) Room {
	t.Helper()
	if err := d.space.measure(); err != nil {
		t.Fatal(err)
	}
	return d.Room()
}

func TestADirectoryOverItsBoundTakesOnlyWhatFreesSpace(t *testing.T) {
	t.Parallel()
	const bound = 8 << 20
	path := t.TempDir()
	d := openBoundedDir(t, path, bound)
	r := openReplica(t, d)
	if room := measuredRoom(t, d); room.Writes <= 0 || room.Writes > bound || d.DiskSize() != bound {
		t.Fatalf("a new directory has %+v of %d bytes", room, d.DiskSize())
	}
	write(t, filepath.Join(path, "ballast"), strings.Repeat("x", bound))
	if room := measuredRoom(t, d); room.Writes >= 0 || room.Deletes <= 0 {
		t.Errorf("a full directory has %+v", room)
	}
	if err := d.Full(); err == nil || !strings.Contains(err.Error(), "raise --memory") {
		t.Errorf("Full = %v, want the advice to raise --memory", err)
	}
	state := strings.Repeat("s", bound)
	saveSnapshot(t, r, 1, 1, state)
	wantSnapshots(t, r, state)
}

func TestTemporaryFilesCountTowardsTheBound(t *testing.T) {
	t.Parallel()
	const bound, size = 32 << 20, 1 << 20
	d := openBoundedDir(t, t.TempDir(), bound)
	if _, err := d.TempFile(bound / tempFileShare); err == nil || !strings.Contains(err.Error(), "raise --memory") {
		t.Errorf("a file of more than its share: %v, want the advice to raise --memory", err)
	}
	file, err := d.TempFile(size)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := file.Write(make([]byte, size)); err != nil {
		t.Fatal(err)
	}
	if open := d.space.temporary.size(); open != size {
		t.Errorf("the open file counts %d bytes, want %d", open, size)
	}
	if err := file.Truncate(bound); err != nil {
		t.Fatal(err)
	}
	if room := measuredRoom(t, d); room.Writes >= 0 {
		t.Errorf("beside a file as large as the bound, there is %+v", room)
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
	if room := measuredRoom(t, d); room.Writes <= 0 {
		t.Errorf("after the file is closed, there is %+v", room)
	}
}
