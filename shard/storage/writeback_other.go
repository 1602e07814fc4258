//go:build !linux

package storage

import "os"

// WriteBack leaves it to the system when it writes.
//
// Deprecated: Ringraft no longer uses it.
func WriteBack(*os.File, int64, int64) error { return nil }
