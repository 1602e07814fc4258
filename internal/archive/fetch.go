package archive

import (
	"bufio"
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

// fetchedSegment is a segment with its content.
type fetchedSegment struct {
	Segment
	entries []logEntry
	digest  uint64 // 0 if it is not known
}

func (a *Archive) fetchSegments(ctx context.Context, segments []Segment) iter.Seq2[fetchedSegment, error] {
	return fetchAhead(ctx, segments, func(s Segment) int64 { return s.Bytes }, a.fetchSegment)
}

func (a *Archive) fetchSegment(ctx context.Context, s Segment) (fetchedSegment, error) {
	f := fetchedSegment{Segment: s}
	err := a.read(ctx, s.name(), nil, func(content *bufio.Reader) (err error) {
		f.entries, f.digest, err = decodeSegment(content, s)
		return err
	})
	return f, err
}
