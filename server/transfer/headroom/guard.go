// Package headroom keeps a command within the memory that is free beside a node. See docs/decisions/0104-undo.md.
//
// A [Guard] bounds the heap. The command tells it of each large allocation, and fails before that would exceed the bound. An [Arena] holds
// the keys and values of a replayed group. It moves them to a temporary file when the heap has its share.
//
// Invariant: a lack of memory ends the command with [ErrShort] before the allocation. It must not end the node beside it.
package headroom

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"github.com/ringraft/ringraft/internal/sys/tempfile"
)

const (
	mib = 1 << 20
	// workBytes of the free memory never hold keys and values, except for a sixteenth.
	workBytes = 256 * mib
	// The heap is measured after reservations of checkBytes. Each counts at least leastReservation.
	checkBytes       = 256 << 10
	leastReservation = 1 << 10
)

// ErrShort means that the work needs more memory than is free.
var ErrShort = errors.New("too little memory")

// Guard divides the free memory. An eighth is left to the node, an eighth is for the pages of an [Arena], and the rest for the heap.
// A nil Guard has no bound. One goroutine uses it at a time.
type Guard struct {
	free      int64
	collectAt int64 // bytes of objects, with garbage
	refuseAt  int64 // bytes of live objects
	outer     int64 // the memory limit of the runtime before
	tempDir   string
	inMemory  bool // tempDir is

	unchecked int64      // bytes that were reserved since the last measurement
	files     []*os.File // temporary ones that are in memory
	noFile    error      // why an arena could not use a file, or nil
}

// Start lets the process grow by at most so many bytes. Call Stop.
func Start(free int64) *Guard {
	free = max(free, 0)
	objects := heapObjects()
	g := &Guard{free: free, collectAt: objects + free/10*7, refuseAt: objects + free/10*6, outer: debug.SetMemoryLimit(-1)}
	g.tempDir, g.inMemory = chooseTempDir()
	mapped := readMetric("/memory/classes/total:bytes") - readMetric("/memory/classes/heap/released:bytes")
	debug.SetMemoryLimit(min(g.outer, mapped+free/4*3))
	return g
}

// Stop ends the bound.
func (g *Guard) Stop() {
	if g != nil {
		debug.SetMemoryLimit(g.outer)
	}
}

// Reserve returns an [ErrShort] unless the heap has room for so many more bytes. It keeps no account: the next call measures the heap
// again. So Reserve(0) checks what has grown in small steps.
func (g *Guard) Reserve(bytes int64) error {
	if g == nil {
		return nil
	}
	g.unchecked += max(bytes, leastReservation)
	if bytes > 0 && g.unchecked < checkBytes {
		return nil
	}
	g.unchecked = 0
	if g.used()+bytes <= g.collectAt {
		return nil
	}
	runtime.GC()
	switch {
	case g.used()+bytes <= g.refuseAt:
		return nil
	case g.noFile != nil:
		return fmt.Errorf("%w, and no temporary file can take its place (%v); set TMPDIR to a directory on a disk with room", ErrShort, g.noFile)
	}
	return ErrShort
}

// Buffer returns how many bytes a buffer should have that wants so many.
func (g *Guard) Buffer(wanted int64) int64 {
	if g == nil {
		return wanted
	}
	return max(min(wanted, g.free/16), 1)
}

// Shrink returns unused memory to the system, so that the node can have it.
func (g *Guard) Shrink() {
	if g != nil {
		debug.FreeOSMemory()
	}
}

// CreateTemp is [tempfile.Create]. If the file is in memory, its size counts until it is closed.
func (g *Guard) CreateTemp(pattern string) (*tempfile.File, error) {
	if g == nil {
		return tempfile.Create("", pattern)
	}
	file, err := tempfile.Create(g.tempDir, pattern)
	if err == nil && g.inMemory {
		g.files = append(g.files, file.File)
	}
	return file, err
}

// chooseTempDir avoids a /tmp that is in memory, unless TMPDIR names it.
func chooseTempDir() (dir string, inMemory bool) {
	const onDisk = "/var/tmp"
	inMemory = isInMemory(os.TempDir())
	if inMemory && os.Getenv("TMPDIR") == "" && isWritableDisk(onDisk) {
		return onDisk, false
	}
	return os.TempDir(), inMemory
}

func (g *Guard) used() int64 {
	bytes := heapObjects()
	for _, file := range g.files {
		stat, err := file.Stat()
		if err == nil {
			bytes += stat.Size()
		}
	}
	return bytes
}

func heapObjects() int64 { return readMetric("/memory/classes/heap/objects:bytes") }

func readMetric(name string) int64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}
