package objectstore

import (
	"context"
	"errors"
	"time"

	"github.com/ringraft/ringraft/internal/sys/backoff"
)

// retryPauses follow the library's own attempts. AWS advises pauses of seconds after 503 SlowDown.
var retryPauses = backoff.Backoff{Min: time.Second, Max: 4 * time.Second}

// transientError is a failure that can end by itself: the store is busy, or the connection has failed.
type transientError struct{ error }

func (e transientError) Unwrap() error { return e.error }

// Retry repeats requests to a bucket after transient failures. The zero value repeats none.
type Retry struct {
	// Patience is for how long after its first failure a request may begin again.
	Patience time.Duration
	// Notify gets that first failure. It may be nil. Any goroutine may call it.
	Notify func(error)
}

// Do returns the last error of request.
func (r Retry) Do(ctx context.Context, request func() error) error {
	err := request()
	end := time.Now().Add(r.Patience)
	for try := 0; errors.As(err, new(transientError)) && ctx.Err() == nil && time.Now().Before(end); try++ {
		if try == 0 && r.Notify != nil {
			r.Notify(err)
		}
		if ended := retryPauses.Pause(ctx, try); ended != nil {
			return errors.Join(err, ended)
		}
		err = request()
	}
	return err
}
