package storage

import (
	"os"
	"syscall"
)

// unlock ends a file's lock even if a child process has inherited its descriptor.
func unlock(file *os.File) {
	_ = syscall.Flock(int(file.Fd()), syscall.LOCK_UN) // otherwise it ends with the last descriptor
}
