//go:build !linux

package writeback

import "os"

// flush leaves the pages to the system, which has nothing cheaper than a sync.
func flush(*os.File) error { return nil }
