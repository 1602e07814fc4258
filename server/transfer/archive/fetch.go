package archive

import (
	"context"
	"iter"
	"sync"
)

// A request to S3 takes tens of milliseconds, and a replay may need thousands of objects. So they are fetched ahead, within these bounds.
const (
	aheadObjects = 32
	aheadBytes   = 64 << 20
)

// fetchAhead yields the results of fetch in the order of the names. bytes is how much memory a result takes.
func fetchAhead[N, T any](ctx context.Context, names []N, bytes func(N) int64, fetch func(context.Context, N) (T, error)) iter.Seq2[T, error] {
	type result struct {
		object T
		err    error
	}
	return func(yield func(T, error) bool) {
		var fetching sync.WaitGroup
		defer fetching.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var pending []chan result
		var pendingBytes int64
		for i, name := range names {
			for i+len(pending) < len(names) && len(pending) < aheadObjects && pendingBytes < aheadBytes {
				next, done := names[i+len(pending)], make(chan result, 1)
				pending = append(pending, done)
				pendingBytes += bytes(next)
				fetching.Go(func() {
					object, err := fetch(ctx, next)
					done <- result{object, err}
				})
			}
			first := <-pending[0]
			pending = pending[1:]
			pendingBytes -= bytes(name)
			if !yield(first.object, first.err) {
				return
			}
		}
	}
}
