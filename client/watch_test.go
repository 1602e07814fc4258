package client

import (
	"context"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
)

// halfApplied is a node in the middle of entry 7. The key has version 2, and gets version 3 later in that entry.
func halfApplied(ctx context.Context, o op.Op) op.Result {
	entry := op.Cursor{Index: 7}
	switch follow, ok := o.(op.Follow); {
	case !ok:
		return op.Result{Found: true, Version: 2, Index: 7}
	case follow.From == op.Cursor{}:
		return op.Result{Next: entry.Append(nil)}
	case follow.From == entry:
		e := op.Event{At: entry, Key: []byte("k"), Why: op.WhySet, Version: 3}
		return op.Result{Detail: op.AppendEvent(nil, &e), Next: op.Cursor{Index: 8}.Append(nil)}
	}
	<-ctx.Done()
	return op.Fail(op.Unavailable("nothing has changed"))
}

func TestAWatchAfterAVersionMissesNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		for after, wait := range map[uint64]time.Duration{1: 0, 2: time.Second} {
			events, _, err := answering(t, halfApplied).WatchBatch(t.Context(), "k", 1, wait, WatchAfter(after))
			if err != nil || len(events) != 1 || events[0].Value.Version != after+1 {
				t.Errorf("after version %d: %+v, %v; want the next version", after, events, err)
			}
		}
	})
}
