//go:build !linux

package sizing

// MemoryVolume returns 0: only Linux charges files in memory to a process.
func MemoryVolume(string) int64 { return 0 }
