package stream

import (
	"runtime"
	"sync"
)

// flushShare is how many connections a goroutine of a Flusher takes at a time. With more waiting, another goroutine helps.
const flushShare = 64

// Flusher writes for many connections whose answers become ready together, such as those of one log entry. Waking each connection's
// own goroutine would cost a quarter as much as the write. It never waits for a socket, see [BurstWriter.Flush]. The zero value is ready.
type Flusher struct {
	mu      sync.Mutex
	waiting []*BurstWriter // each at most once
	running int            // goroutines, which end when nothing waits
}

// Add has w flushed soon. It does not block.
func (f *Flusher) Add(w *BurstWriter) {
	if w.listed.Swap(true) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.waiting = append(f.waiting, w)
	if len(f.waiting) > f.running*flushShare && f.running < runtime.GOMAXPROCS(0) {
		f.running++
		go f.run()
	}
}

func (f *Flusher) run() {
	for share := f.take(); len(share) > 0; share = f.take() {
		for _, w := range share {
			w.listed.Store(false) // before it takes its bytes, so that later ones list it again
			w.flushOnce()
		}
		clear(share)
	}
}

// take returns the writers that have waited longest. If there are none, the goroutine must end.
func (f *Flusher) take() []*BurstWriter {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := min(len(f.waiting), flushShare)
	if n == 0 {
		f.running--
	}
	share := f.waiting[:n:n]
	f.waiting = f.waiting[n:]
	return share
}
