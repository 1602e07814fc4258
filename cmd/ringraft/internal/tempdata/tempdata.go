// Package tempdata empties the data directory of a node whose configuration asks for no persistence.
//
// Only a directory with a mark is ever emptied, and only one that was empty gets the mark. See docs/decisions/0125-safe-defaults.md.
package tempdata

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/gofrs/flock"

	"github.com/ringraft/ringraft/internal/sys/dirsync"
)

// markFile is locked while a node uses its directory.
const markFile = "temporary"

// Dir is a temporary directory that this process holds.
type Dir struct {
	path string
	lock *flock.Flock
}

// Open marks a directory that is missing or empty, and empties one with the mark. It returns nil for any other.
func Open(path string) (*Dir, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(path)
	if err != nil || len(entries) > 0 && !isMarked(path) {
		return nil, err
	}
	d := &Dir{path: path, lock: flock.New(filepath.Join(path, markFile))}
	locked, err := d.lock.TryLock()
	if err != nil {
		return nil, err
	}
	if !locked {
		return nil, fmt.Errorf("another process uses the data directory %s", path)
	}
	if err := d.empty(); err != nil {
		return nil, errors.Join(err, d.lock.Close())
	}
	return d, nil
}

// Close empties the directory, unless it has lost its mark.
func (d *Dir) Close() error {
	var err error
	if isMarked(d.path) {
		err = d.empty()
	}
	return errors.Join(err, d.lock.Close())
}

// Keep removes the mark of a directory, if it has one.
func Keep(path string) error {
	if !isMarked(path) {
		return nil
	}
	if err := os.Remove(filepath.Join(path, markFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return dirsync.Sync(path)
}

func isMarked(path string) bool {
	_, err := os.Stat(filepath.Join(path, markFile))
	return err == nil
}

func (d *Dir) empty() error {
	entries, err := os.ReadDir(d.path)
	for _, entry := range entries {
		if entry.Name() != markFile {
			err = errors.Join(err, os.RemoveAll(filepath.Join(d.path, entry.Name())))
		}
	}
	return err
}
