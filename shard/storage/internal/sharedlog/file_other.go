//go:build !linux

package sharedlog

import "os"

// reserve does nothing: whoever writes the file finds out.
func reserve(*os.File, int64) error { return nil }

// syncContent puts a file on disk.
func syncContent(f *os.File) error { return f.Sync() }

// Uncache does nothing on this system.
func Uncache(*os.File) {}
