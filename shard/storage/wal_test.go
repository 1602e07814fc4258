package storage

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// walMetaFile lists the segments of a log.
const walMetaFile = "wal-meta.db"

// walDirectory returns a copy of the directory that testdata/wal.go.txt has written with hashicorp/raft-wal.
func walDirectory(t testing.TB) string {
	t.Helper()
	archive, err := zip.OpenReader("testdata/wal.zip")
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	path := t.TempDir()
	if err := os.CopyFS(path, archive); err != nil {
		t.Fatal(err)
	}
	return path
}

// walFiles returns the segments of group 1. The last one has the entries 60 to 65, in three batches.
func walFiles(t testing.TB, path string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(path, groupsDir, "1.1", logDir, "*.wal"))
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func editFile(t *testing.T, path string, edit func([]byte) []byte) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	write(t, path, string(edit(b)))
}

// wantConverted opens the directory, and wants all that was written, in group 1 up to last.
func wantConverted(t *testing.T, path string, cfg Config, last uint64) {
	t.Helper()
	d := openDirWith(t, path, cfg)
	for group, bounds := range [][2]uint64{{0, 0}, {23, last}, {4, 8}, {101, 102}} {
		r, err := d.OpenReplica(uint64(group), 1)
		if err != nil {
			t.Fatal(err)
		}
		wantRange(t, r.Logs, bounds[0], bounds[1])
		for i := max(bounds[0], 1); i <= bounds[1]; i++ {
			term := uint64(1)
			if group == 1 && i >= 60 {
				term = 2
			}
			wantEntry(t, r.Logs, entry(i, term, 200))
		}
	}
	if kind, left := d.Identity().Log, walFiles(t, path); kind != LogShared || len(left) > 0 {
		t.Errorf("the log is of the kind %q, and %q are left", kind, left)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestWALIsConverted(t *testing.T) {
	t.Parallel()
	for _, asked := range []LogKind{"", LogWAL, LogShared} {
		path, cfg := walDirectory(t), testConfig()
		cfg.Log = asked
		wantConverted(t, path, cfg, 65)
		wantConverted(t, path, cfg, 65)
	}
}

func TestIdentityWithoutAKindMeansWAL(t *testing.T) {
	t.Parallel()
	forget := func(path string, kind LogKind) {
		editFile(t, filepath.Join(path, identityFile), func(b []byte) []byte {
			return bytes.Replace(b, []byte(`"`+kind+`"`), []byte(`""`), 1)
		})
	}
	path := walDirectory(t)
	forget(path, LogWAL)
	wantConverted(t, path, testConfig(), 65)

	forget(path, LogShared)
	if _, err := Open(path, testConfig()); !errors.Is(err, ErrDamaged) || absent(filepath.Join(path, logDir)) {
		t.Errorf("with a shared log: %v; want ErrDamaged, and the log to stay", err)
	}
}

func TestNewDirectoryGetsASharedLogForWAL(t *testing.T) {
	t.Parallel()
	if kind := openDirWith(t, t.TempDir(), Config{Node: "n1", Log: LogWAL}).Identity().Log; kind != LogShared {
		t.Errorf("the log is of the kind %q", kind)
	}
}

func TestInterruptedConversionLosesNothing(t *testing.T) {
	t.Parallel()
	replicas := []ReplicaID{{0, 1}, {1, 1}, {2, 1}, {3, 1}}
	for name, until := range map[string]func(d *Dir) error{
		"at a signal": func(d *Dir) error {
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			if err := d.ReadLogs(ctx); !errors.Is(err, context.Canceled) {
				return errors.Join(errors.New("the conversion goes on"), err)
			}
			return nil
		},
		"in a write": func(d *Dir) error {
			dir := filepath.Join(d.path, logDir)
			err := d.copyWALs(t.Context(), replicas[:2])
			files, _ := os.ReadDir(dir)
			return errors.Join(err, os.Truncate(filepath.Join(dir, files[0].Name()), 100))
		},
		"before the identity": func(d *Dir) error { return d.copyWALs(t.Context(), replicas) },
		"after the identity":  func(d *Dir) error { return d.convertWAL(t.Context()) },
		"while old logs are deleted": func(d *Dir) error {
			return errors.Join(d.convertWAL(t.Context()), os.RemoveAll(d.walDir(replicas[0])), os.Remove(filepath.Join(d.walDir(replicas[1]), walMetaFile)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := walDirectory(t)
			d, err := OpenUnread(path, testConfig())
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(until(d), d.Close()); err != nil {
				t.Fatal(err)
			}
			wantConverted(t, path, testConfig(), 65)
		})
	}
}

func TestTornWriteOfAWALIsDropped(t *testing.T) {
	t.Parallel()
	path := walDirectory(t)
	const lastBatch = 1040 // its offset in the last segment
	files := walFiles(t, path)
	editFile(t, files[len(files)-1], func(b []byte) []byte {
		clear(b[lastBatch+100:])
		return b
	})
	wantConverted(t, path, testConfig(), 63)
}

func TestLastSegmentOfAWALMayBeUnwritten(t *testing.T) {
	t.Parallel()
	for _, undo := range []func(string) error{os.Remove, func(name string) error { return os.Truncate(name, 0) }} {
		path := walDirectory(t)
		files := walFiles(t, path)
		if err := undo(files[len(files)-1]); err != nil {
			t.Fatal(err)
		}
		wantConverted(t, path, testConfig(), 59)
	}
}

func TestDamagedWALIsRefused(t *testing.T) {
	t.Parallel()
	flip := func(b []byte) []byte { b[300]++; return b }
	cut := func(b []byte) []byte { return b[:len(b)/2] }
	for name, tc := range map[string]struct {
		file int                 // among the segments; -1 is the last one, -2 the list
		edit func([]byte) []byte // nil removes it
		says string
	}{
		"a wrong byte":                     {1, flip, "is missing or has a wrong checksum"},
		"a short segment":                  {0, cut, "is missing or has a wrong checksum"},
		"a missing segment":                {1, nil, "is missing or has a wrong checksum"},
		"a wrong byte in the last segment": {-1, flip, "entry 60 has a wrong checksum"},
		"a short last segment":             {-1, cut, "it has 2048 of 4096 bytes"},
		"a missing list":                   {-2, nil, "no such file"},
		"a list of zeros":                  {-2, func(b []byte) []byte { clear(b); return b }, "invalid"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := walDirectory(t)
			files := walFiles(t, path)
			file := filepath.Join(filepath.Dir(files[0]), walMetaFile)
			if tc.file != -2 {
				file = files[(tc.file+len(files))%len(files)]
			}
			whole, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if tc.edit != nil {
				editFile(t, file, tc.edit)
			} else if err := os.Remove(file); err != nil {
				t.Fatal(err)
			}
			_, err = Open(path, testConfig())
			if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), file) || !strings.Contains(err.Error(), tc.says) {
				t.Errorf("got %v; want ErrDamaged, the file and %q", err, tc.says)
			}
			write(t, file, string(whole))
			wantConverted(t, path, testConfig(), 65)
		})
	}
}

func TestDamagedWALInQuarantineStopsNoOtherReplica(t *testing.T) {
	t.Parallel()
	path := walDirectory(t)
	write(t, walFiles(t, path)[1], "")
	write(t, filepath.Join(path, groupsDir, "1"+quarantinedEnd), "its log is damaged")
	d := openDir(t, path)
	if _, err := d.OpenReplica(1, 1); err == nil {
		t.Error("the damaged replica opens")
	}
	r, err := d.OpenReplica(2, 1)
	if err != nil {
		t.Fatal(err)
	}
	wantRange(t, r.Logs, 4, 8)
}
