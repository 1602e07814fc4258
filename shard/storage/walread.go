package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// walMetaFile is a bolt database that lists the segments of a log of the kind wal. Other files beside it are left over from
// deletions.
const walMetaFile = "wal-meta.db"

// readWAL calls visit with the entries of the log in dir, one segment at a time. It changes no file.
func readWAL(dir string, visit func([]*raft.Log) error) error {
	segments, err := walSegments(filepath.Join(dir, walMetaFile))
	if err != nil {
		return err
	}
	for _, s := range segments {
		path := filepath.Join(dir, s.name())
		file, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a segment was listed before it was created
			return err
		}
		entries, err := s.entries(file)
		if err != nil {
			return damaged(path, err)
		}
		if err := visit(entries); err != nil {
			return err
		}
	}
	return nil
}

// walSegments returns the segments of a log, the oldest first.
func walSegments(path string) ([]walSegment, error) {
	if err := checkBolt(path); err != nil {
		return nil, err
	}
	db, err := readBolt(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	defer db.close()
	var meta struct{ Segments []walSegment }
	err = db.View(func(tx *bbolt.Tx) error {
		bucket := tx.Bucket([]byte("wal-meta"))
		if bucket == nil {
			return errors.New("it has no list of segments")
		}
		return json.Unmarshal(bucket.Get([]byte("m")), &meta)
	})
	if err == nil {
		err = checkWALSegments(meta.Segments)
	}
	if err != nil {
		return nil, damaged(path, err)
	}
	return meta.Segments, nil
}

// checkWALSegments refuses a list with gaps, or without a last segment that can grow.
func checkWALSegments(segments []walSegment) error {
	if len(segments) == 0 {
		return errors.New("it lists no segment")
	}
	for i, s := range segments {
		last := i == len(segments)-1
		if s.BaseIndex == 0 || s.MinIndex < s.BaseIndex || last && s.MaxIndex != 0 || !last && s.MaxIndex < s.MinIndex {
			return fmt.Errorf("segment %s is listed with the entries %d to %d", s.name(), s.MinIndex, s.MaxIndex)
		}
		if !last && segments[i+1].MinIndex != s.MaxIndex+1 {
			return fmt.Errorf("segment %s ends at entry %d, and the next one begins at %d", s.name(), s.MaxIndex, segments[i+1].MinIndex)
		}
	}
	return nil
}
