package batch

import (
	"sync"
	"time"
)

// piggybackTime is how long a piggybacked write waits for others. It is below the time after which a node repeats a write.
const piggybackTime = 50 * time.Millisecond

// deferredWrites are functions that add writes to the batchers right before a group commit.
type deferredWrites struct {
	mu          sync.Mutex
	urgent      []func()
	piggybacked []func()
	timer       *time.Timer // ends the wait of piggybacked
	stopped     bool
}

// Defer calls write right before the next group commit, and counts as one waiting operation until then. So callers can merge their writes
// up to the last moment. write must not block.
func (f *Flusher) Defer(write func()) {
	d := &f.deferred
	d.mu.Lock()
	if d.stopped {
		d.mu.Unlock()
		write()
		return
	}
	d.urgent = append(d.urgent, write)
	f.queued()
	d.mu.Unlock()
}

// Piggyback is Defer for a write that no client waits for. It causes a group commit only if there was none for piggybackTime.
func (f *Flusher) Piggyback(write func()) {
	d := &f.deferred
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.piggybacked) == 0 {
		d.timer = time.AfterFunc(piggybackTime, func() { callAll(d.takePiggybacked()) })
	}
	d.piggybacked = append(d.piggybacked, write)
}

// addDeferred adds the deferred writes to the batchers, and returns how many were urgent.
func (f *Flusher) addDeferred() int {
	urgent := f.deferred.takeUrgent()
	f.taken(len(urgent), 0)
	callAll(urgent)
	if f.waiting.Load() > 0 {
		callAll(f.deferred.takePiggybacked())
	}
	return len(urgent)
}

// stopDeferring lets the batchers answer all present and future writes.
func (f *Flusher) stopDeferring() {
	f.deferred.mu.Lock()
	f.deferred.stopped = true
	f.deferred.mu.Unlock()
	f.addDeferred()
}

func (d *deferredWrites) takeUrgent() []func() {
	d.mu.Lock()
	defer d.mu.Unlock()
	writes := d.urgent
	if len(writes) == 0 {
		return nil
	}
	d.urgent = make([]func(), 0, len(writes))
	return writes
}

func (d *deferredWrites) takePiggybacked() []func() {
	d.mu.Lock()
	defer d.mu.Unlock()
	writes := d.piggybacked
	d.piggybacked = nil
	if len(writes) > 0 {
		d.timer.Stop()
	}
	return writes
}

func callAll(writes []func()) {
	for _, write := range writes {
		write()
	}
}
