package tasks

import (
	"sync"
	"sync/atomic"
)

// InParallel calls do for all elements at the same time, and waits until all calls have returned.
func InParallel[E any](all []E, do func(i int, e E)) {
	var calls sync.WaitGroup
	for i, e := range all {
		calls.Go(func() { do(i, e) })
	}
	calls.Wait()
}

// StartUnlessRunning is Start for a task that must not overlap itself. running is true while the task runs.
func (t *Group) StartUnlessRunning(running *atomic.Bool, task func()) {
	wasIdle := running.CompareAndSwap(false, true)
	if !wasIdle {
		return
	}
	started := t.Start(func() {
		defer running.Store(false)
		task()
	})
	if !started {
		running.Store(false)
	}
}
