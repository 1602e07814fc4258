// Package allocs counts the memory that the process allocates. A test that uses it must not be parallel.
package allocs

import "runtime"

// By returns how many bytes were allocated while run ran.
func By(run func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}
