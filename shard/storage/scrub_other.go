//go:build !linux

package storage

import "os"

func dropCachedPages(*os.File) {}
