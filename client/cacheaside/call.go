package cacheaside

import (
	"context"
	"sync/atomic"
)

// call is one key of a flight. Any number of callers wait for it.
type call struct {
	flight *flight
	// proof is the latest moment at which the coming result was not outdated.
	proof   atomic.Uint64
	lost    chan struct{} // closed when the lease has ended, so that there will be no later proof
	done    chan struct{}
	outcome Outcome // set before done is closed

	// Only the flight uses these.
	Missing
	token uint64 // of its lease, or 0
}

func (c *call) isProvenFor(came Arrival) bool { return uint64(came) < c.proof.Load() }

// await returns false if the caller needs another flight. An error needs no proof.
func (c *call) await(ctx context.Context, came Arrival) (o Outcome, usable bool) {
	lost := c.lost
	for {
		select {
		case <-c.done:
			return c.outcome, c.isProvenFor(came) || c.outcome.Err != nil && !c.outcome.Found
		case <-ctx.Done():
			return c.outcomeSoFar(ctx, came), true
		case <-lost:
			if !c.isProvenFor(came) {
				return Outcome{}, false
			}
			lost = nil
		}
	}
}

// outcomeSoFar is for a caller whose context has ended. It may have waited for other keys until then.
func (c *call) outcomeSoFar(ctx context.Context, came Arrival) Outcome {
	select {
	case <-c.done:
		if c.isProvenFor(came) {
			return c.outcome
		}
	default:
	}
	return Outcome{Err: GaveUp(ctx)}
}

func keysOf(calls []*call) []string {
	keys := make([]string, len(calls))
	for i, c := range calls {
		keys[i] = c.Key
	}
	return keys
}
