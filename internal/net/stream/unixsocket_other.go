//go:build !linux

package stream

import (
	"io/fs"
	"syscall"
)

// restrictSocket does nothing: only Linux has permissions for a socket before bind.
func restrictSocket(syscall.RawConn, fs.FileMode) error { return nil }
