// Package backoff makes pauses between attempts.
//
// Invariant: no pause is longer than Max, whatever the number of the attempt.
package backoff

import (
	"context"
	"math/rand/v2"
	"time"
)

// Backoff makes pauses of a random length, so that callers that failed together do not come back
// together. The longest pause starts at Min, doubles each time, and ends at Max.
type Backoff struct{ Min, Max time.Duration }

// After returns the pause after an attempt. try counts from 0.
func (b Backoff) After(try int) time.Duration {
	longest := b.Max
	if try < 32 && b.Min<<try < b.Max && b.Min<<try > 0 {
		longest = b.Min << try
	}
	return rand.N(longest + 1)
}

// Pause waits after an attempt. If ctx ends first, Pause returns its error.
func (b Backoff) Pause(ctx context.Context, try int) error {
	timer := time.NewTimer(b.After(try))
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
