package node

import (
	"runtime/debug"
	"runtime/metrics"
)

// This file tunes the garbage collector of a node's process.
//
// Go keeps the memory of garbage for new objects. So after a large import, a node would keep up to --client-memory that it does not use. A
// node that has become quiet returns it to the system. That is cheap, because the collector does not look at records.

const (
	// quietBytes is how much a quiet node allocates in a second, at most.
	quietBytes = 1 << 20
	// quietSeconds is how long it must be quiet. Memory that was returned is slow at its next use.
	quietSeconds = 5
	// leastGarbage is how many bytes must have been allocated since the last time.
	leastGarbage = 64 << 20
	// mostLimitLag is by how many bytes the heap's limit may be too low. The room for garbage does not grow with the data.
	mostLimitLag = 32 << 20
	// A busy node collects after leastGarbage bytes, even if its heap is smaller. That makes its GOGC at most mostPercent.
	defaultPercent = 100
	mostPercent    = 400
)

// garbage decides when to return unused memory. Its numbers are results of allocatedBytes.
type garbage struct {
	last, returned uint64
	quiet          int // seconds
}

// due is called once a second.
func (g *garbage) due(allocated uint64) bool {
	if g.quiet++; allocated-g.last > quietBytes {
		g.quiet = 0
	}
	g.last = allocated
	if g.quiet < quietSeconds || allocated-g.returned < leastGarbage {
		return false
	}
	g.returned = allocated
	return true
}

// percent returns the GOGC for a heap of so many live bytes. A job queue has little data and makes much garbage, so the default would
// collect many times a second. The memory limit still holds.
func (g *garbage) percent(live uint64) uint64 {
	if g.quiet >= quietSeconds {
		return defaultPercent
	}
	return min(max(leastGarbage/(live+1), 1)*defaultPercent, mostPercent)
}

// pace sets GOGC if it must change. That stops the program for a moment.
func (g *garbage) pace() {
	want := g.percent(readMetric("/gc/heap/live:bytes"))
	if want != readMetric("/gc/gogc:percent") {
		debug.SetGCPercent(int(want))
	}
}

// allocatedBytes returns how much the process has allocated since its start.
func allocatedBytes() uint64 { return readMetric("/gc/heap/allocs:bytes") }

func readMetric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// limitMemory tells the Go runtime how many bytes the node should have: for its data, and for
// what clients may make it hold. By default the heap may grow to twice what is alive, so that
// a node would need memory for its data twice. A small change is left out: each one stops the
// program for a moment.
func limitMemory(want int64) {
	set := debug.SetMemoryLimit(-1)
	if change := want - set; change > min(set/16, mostLimitLag) || -change > set/16 {
		debug.SetMemoryLimit(want)
	}
}
