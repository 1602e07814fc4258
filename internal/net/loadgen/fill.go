package loadgen

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	fillers      = 8       // callers that put the keys
	fillRequests = 500     // of a batch
	fillBytes    = 1 << 20 // values of a batch, unless one is longer
	fillAttempts = 8       // at a batch
	fillPause    = 250 * time.Millisecond
)

// Fill stores every key. It calls done with the number of new keys. It repeats writes that failed,
// because storing a key twice does no harm.
func (l *Load) Fill(ctx context.Context, done func(keys int)) error {
	size := min(fillRequests, MaxBatch, max(1, fillBytes/max(1, l.Work.sizes.longest)))
	callers, healthy := errgroup.WithContext(ctx)
	for n := range fillers {
		callers.Go(func() error {
			for first := n * size; first < l.Work.keys.Len() && healthy.Err() == nil; first += fillers * size {
				last := min(first+size, l.Work.keys.Len())
				if err := l.fillBatch(healthy, n, first, last); err != nil {
					return fmt.Errorf("putting keys: %w", err)
				}
				done(last - first)
			}
			return nil
		})
	}
	err := callers.Wait()
	return cmp.Or(context.Cause(ctx), err)
}

// fillBatch puts the keys from first to end, exclusive.
func (l *Load) fillBatch(ctx context.Context, n, first, end int) error {
	caller := l.Store.Caller(n)
	defer caller.Close()
	requests := newDrawer(&l.Work, first)
	batch := make([]Request, 0, end-first)
	for i := first; i < end; i++ {
		batch = append(batch, Request{Key: AppendKey(nil, i), Value: requests.value()})
	}
	for attempt := 1; ; attempt++ {
		caller.Do(ctx, batch)
		err := FirstError(batch)
		if err == nil || errors.Is(err, op.ErrRefused) || attempt == fillAttempts {
			return err
		}
		if !tasks.Pause(ctx, time.Duration(attempt)*fillPause) {
			return err
		}
	}
}

// FirstError returns the error of the first request that has one.
func FirstError(batch []Request) error {
	for i := range batch {
		if batch[i].Err != nil {
			return batch[i].Err
		}
	}
	return nil
}
