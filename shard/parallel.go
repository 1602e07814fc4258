package shard

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
)

// inParallel calls do for all elements at the same time, and waits until all calls have returned.
func inParallel[E any](all []E, do func(i int, e E)) {
	var calls sync.WaitGroup
	for i, e := range all {
		calls.Go(func() { do(i, e) })
	}
	calls.Wait()
}

// askEach asks all nodes at the same time, and passes on one answer for each as it arrives. stop ends the other calls, and waits for them.
func askEach[A any](ctx context.Context, nodes []string, ask func(ctx context.Context, node string) A) (_ <-chan A, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	answers := make(chan A, len(nodes))
	var calls sync.WaitGroup
	for _, node := range nodes {
		calls.Go(func() { answers <- ask(ctx, node) })
	}
	return answers, func() {
		cancel()
		calls.Wait()
	}
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
