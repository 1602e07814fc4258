package wal

import (
	"archive/zip"
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
)

// walDirectory returns a copy of the directory that ../../testdata/wal.go.txt has written with hashicorp/raft-wal.
func walDirectory(t testing.TB) string {
	t.Helper()
	archive, err := zip.OpenReader("../../testdata/wal.zip")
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
	files, err := filepath.Glob(filepath.Join(path, "groups/1.1/log", "*.wal"))
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// walSegments reads an intact list of segments.
func walSegments(path string) ([]segment, error) {
	open := func(path string) (*bbolt.DB, func(), error) {
		db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
		return db, func() { db.Close() }, err
	}
	converter := Converter{OpenBolt: open, Damaged: func(_ string, reason error) error { return reason }}
	return converter.segments(path)
}

// lastSegment returns the last segment of group 1, and where its batches end.
func lastSegment(t *testing.T, path string) (name string, file []byte, ends [3]int) {
	t.Helper()
	files := walFiles(t, path)
	name = files[len(files)-1]
	file, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	start := 0
	for i := range ends {
		_, ends[i], _ = readBatch(file, start)
		start = ends[i]
	}
	return name, file, ends
}

func TestAnyPartOfTheLastWriteMayBeMissing(t *testing.T) {
	t.Parallel()
	path := walDirectory(t)
	name, file, ends := lastSegment(t, path)
	segments, err := walSegments(filepath.Join(filepath.Dir(name), metaFile))
	if err != nil {
		t.Fatal(err)
	}
	segment := segments[len(segments)-1]
	for from := ends[1]; from < ends[2]; from += 8 { // any part of the write is missing
		for to := from + 8; to <= ends[2]; to += 8 {
			torn := bytes.Clone(file)
			clear(torn[from:to])
			if entries, err := segment.entries(torn); !bytes.Equal(torn, file) && (err != nil || len(entries) != 4) {
				t.Fatalf("without the bytes %d to %d: %d entries, %v; want 4", from, to, len(entries), err)
			}
		}
	}
}

func TestEveryWrongByteBeforeTheLastWriteOfAWALIsFound(t *testing.T) {
	t.Parallel()
	name, file, ends := lastSegment(t, walDirectory(t))
	segments, err := walSegments(filepath.Join(filepath.Dir(name), metaFile))
	if err != nil {
		t.Fatal(err)
	}
	for at := range ends[1] {
		file[at] ^= 0x40
		if entries, err := segments[len(segments)-1].entries(file); err == nil {
			t.Errorf("with a wrong byte at %d, there are %d entries and no error", at, len(entries))
		}
		file[at] ^= 0x40
	}
}

func FuzzWALSegment(f *testing.F) {
	files := walFiles(f, walDirectory(f))
	segments, err := walSegments(filepath.Join(filepath.Dir(files[0]), metaFile))
	if err != nil {
		f.Fatal(err)
	}
	for i, name := range files {
		file, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(uint8(i), file)
	}
	f.Fuzz(func(t *testing.T, which uint8, file []byte) {
		s := segments[int(which)%len(segments)]
		entries, _ := s.entries(file)
		for i, e := range entries {
			if e.Index != s.MinIndex+uint64(i) {
				t.Fatalf("entry %d of %+v has the index %d", i, s, e.Index)
			}
		}
	})
}
