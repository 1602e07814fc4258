package batch

import "sync"

// deferredWrites are functions that add writes to the batchers right before a group commit.
type deferredWrites struct {
	mu      sync.Mutex
	writes  []func()
	stopped bool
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
	d.writes = append(d.writes, write)
	f.queued()
	d.mu.Unlock()
}

// addDeferred adds the deferred writes to the batchers, and returns how many there were.
func (f *Flusher) addDeferred() int {
	writes := f.deferred.take()
	f.taken(len(writes), 0)
	for _, write := range writes {
		write()
	}
	return len(writes)
}

// stopDeferring lets the batchers answer all present and future writes.
func (f *Flusher) stopDeferring() {
	f.deferred.mu.Lock()
	f.deferred.stopped = true
	f.deferred.mu.Unlock()
	f.addDeferred()
}

func (d *deferredWrites) take() []func() {
	d.mu.Lock()
	defer d.mu.Unlock()
	writes := d.writes
	if len(writes) == 0 {
		return nil
	}
	d.writes = make([]func(), 0, len(writes))
	return writes
}
