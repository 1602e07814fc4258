package shard

import "sync"

// inParallel calls do for all elements at the same time, and waits until all calls have returned.
func inParallel[E any](all []E, do func(i int, e E)) {
	var calls sync.WaitGroup
	for i, e := range all {
		calls.Go(func() { do(i, e) })
	}
	calls.Wait()
}
