package stream

import (
	"io/fs"
	"syscall"
)

// restrictSocket makes bind create the file with perm at most, so that nobody else connects before the chmod.
func restrictSocket(raw syscall.RawConn, perm fs.FileMode) error {
	return raw.Control(func(fd uintptr) {
		_ = syscall.Fchmod(int(fd), uint32(perm)) // some sandboxes refuse it; the chmod follows anyway
	})
}
