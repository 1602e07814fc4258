// Package heaplimit keeps large allocations within Go's soft memory limit. The runtime grants them at once and collects later, so a few of
// them in a row would lie on top of all garbage.
package heaplimit

import (
	"runtime"
	"runtime/metrics"
)

// Large is the least number of bytes that is worth a collection.
const Large = 4 << 20

// MakeRoom collects the garbage if n more bytes would exceed the limit.
func MakeRoom(n int) {
	if Lacks(n) {
		runtime.GC()
	}
}

// Lacks reports whether n bytes are large, and fit under the limit only after a collection, if at all.
func Lacks(n int) bool {
	if n < Large {
		return false
	}
	u := measure()
	return u.resident-u.free+int64(n) > u.limit
}

// Excess returns by how many bytes the runtime is over its limit. It is negative below the limit.
func Excess() int64 {
	u := measure()
	return u.resident - u.limit
}

// usage is the runtime's memory in bytes.
type usage struct {
	resident int64
	free     int64 // the part of resident that an allocation can use or release
	limit    int64
}

func measure() usage {
	s := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/gc/gomemlimit:bytes"},
	}
	metrics.Read(s)
	return usage{
		resident: int64(s[0].Value.Uint64() - s[1].Value.Uint64()),
		free:     int64(s[2].Value.Uint64()),
		limit:    int64(s[3].Value.Uint64()),
	}
}
