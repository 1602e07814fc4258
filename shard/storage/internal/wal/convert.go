package wal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"github.com/ringraft/ringraft/shard/storage/internal/sharedlog"
)

// metaFile is a bolt database that lists the segments of a log of the kind wal. Other files beside it are left over from
// deletions.
const metaFile = "wal-meta.db"

// Converter copies logs of the kind wal into a shared log. Both fields are required.
type Converter struct {
	// OpenBolt checks a bolt database, and opens it for reading.
	OpenBolt func(path string) (db *bbolt.DB, close func(), err error)
	// Damaged returns the error for a file that is not as it was written.
	Damaged func(path string, reason error) error
}

// Copy creates the replica id in a shared log, with the entries of the log in dir. After an error, it may have only some of them.
func (c *Converter) Copy(ctx context.Context, dir string, log *sharedlog.Log, id sharedlog.ID) error {
	if err := log.Create(id); err != nil {
		return err
	}
	view, err := log.View(id)
	if err != nil {
		return err
	}
	return c.read(dir, func(entries []*raft.Log) error {
		if err := context.Cause(ctx); err != nil || len(entries) == 0 {
			return err
		}
		return view.StoreLogs(entries)
	})
}

// read calls visit with the entries of the log in dir, one segment at a time. It changes no file.
func (c *Converter) read(dir string, visit func([]*raft.Log) error) error {
	segments, err := c.segments(filepath.Join(dir, metaFile))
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
			return c.Damaged(path, err)
		}
		if err := visit(entries); err != nil {
			return err
		}
	}
	return nil
}

// segments returns the segments of a log, the oldest first.
func (c *Converter) segments(path string) ([]segment, error) {
	db, closeDB, err := c.OpenBolt(path)
	if err != nil {
		return nil, err
	}
	defer closeDB()
	var meta struct{ Segments []segment }
	err = db.View(func(tx *bbolt.Tx) error {
		bucket := tx.Bucket([]byte("wal-meta"))
		if bucket == nil {
			return errors.New("it has no list of segments")
		}
		return json.Unmarshal(bucket.Get([]byte("m")), &meta)
	})
	if err == nil {
		err = checkSegments(meta.Segments)
	}
	if err != nil {
		return nil, c.Damaged(path, err)
	}
	return meta.Segments, nil
}

// checkSegments refuses a list with gaps, or without a last segment that can grow.
func checkSegments(segments []segment) error {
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
