package sizing

import (
	"math"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// MemoryVolume returns the size in bytes of the file system that has a directory, if that is in memory. Otherwise it returns 0, also for "".
// The directory need not exist yet.
func MemoryVolume(dir string) int64 {
	if dir == "" {
		return 0
	}
	var fs unix.Statfs_t
	err := unix.Statfs(dir, &fs)
	switch {
	case err == unix.ENOENT && filepath.Dir(dir) != dir:
		return MemoryVolume(filepath.Dir(dir))
	case err != nil, uint32(fs.Type) != unix.TMPFS_MAGIC && uint32(fs.Type) != unix.RAMFS_MAGIC:
		return 0
	case fs.Blocks == 0: // it has no limit
		return math.MaxInt64
	}
	return int64(fs.Blocks) * int64(fs.Bsize)
}
