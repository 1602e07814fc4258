// Package dirsync writes the entries of a directory to the disk.
package dirsync

import (
	"errors"
	"os"
)

// Sync makes the names in a directory outlive a crash.
func Sync(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
