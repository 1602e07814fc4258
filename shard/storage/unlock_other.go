//go:build !linux

package storage

import "os"

// unlock does nothing here. The lock ends with the file's last descriptor.
func unlock(*os.File) {}
