package storage

import (
	"cmp"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// WriteBack has the disk begin to write these bytes of the file, and waits for nothing. 0 bytes are all up to the file's end.
//
// Deprecated: Ringraft no longer uses it.
func WriteBack(f *os.File, from, bytes int64) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Control(func(fd uintptr) { failed = unix.SyncFileRange(int(fd), from, bytes, unix.SYNC_FILE_RANGE_WRITE) })
	if err = cmp.Or(err, failed); err != nil {
		return fmt.Errorf("writing %s back: %w", f.Name(), err)
	}
	return nil
}
