package budget

import (
	"runtime"
	"runtime/debug"
	"time"

	"github.com/ringraft/ringraft/internal/sys/heaplimit"
)

// Memory that clients have returned still belongs to the process. This file limits how much that is.

// largeReturn is how many bytes an account must return at once to count as garbage. Smaller pieces are
// mostly buffers that are used again.
const largeReturn = 64 << 10

// Litter notes that n bytes have become garbage.
func (b *Budget) Litter(n int64) {
	if n > largeReturn {
		b.returned.Add(n)
	}
}

// littered reports whether too much memory waits for the garbage collector. Memory that nobody else
// needs may wait.
func (b *Budget) littered() bool {
	return b.Garbage > 0 && b.used.Load()-b.Lent()+b.returned.Load() > b.Limit()+b.Garbage
}

// awaitCollection waits for the garbage collector if that is needed before a reservation of n bytes is used, but not for so long that
// the client would seem to stall.
func (b *Budget) awaitCollection(n int, interrupted <-chan struct{}) {
	collected := b.collect(n)
	if collected == nil {
		return
	}
	select {
	case <-collected:
	case <-interrupted:
	case <-time.After(StallTime / 2):
	}
}

// collect starts the garbage collector if it is needed. The channel is closed after the collection; nil means none. All who wait share one collection.
// The Go runtime also has a limit, but a collection takes a while, and meanwhile clients could take as much memory again.
func (b *Budget) collect(n int) <-chan struct{} {
	run := runtime.GC
	switch {
	case b.swollen():
		run = debug.FreeOSMemory
	case !b.littered() && !heaplimit.Lacks(2*n): // as much again for the copies in the log and the records
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.collection == nil {
		b.collection = make(chan struct{})
		go b.runCollection(run)
	}
	return b.collection
}

func (b *Budget) runCollection(run func()) {
	returned := b.returned.Load()
	run()
	b.returned.Add(-returned)
	b.mu.Lock()
	defer b.mu.Unlock()
	close(b.collection)
	b.collection = nil
}

// swollen reports whether clients hold much, and the process is well over the memory limit of the Go runtime. The runtime gives its limit up
// when the collector takes half of the CPU time. Then it takes new memory for large objects, and returns none.
func (b *Budget) swollen() bool {
	if b.Garbage == 0 || b.Used() < b.Limit()/2 {
		return false
	}
	return heaplimit.Excess() > b.Garbage/8
}
