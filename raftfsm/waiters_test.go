package raftfsm

import (
	"context"
	"errors"
	"testing"
)

func TestWaitFindsAnIndexReachedJustBefore(t *testing.T) {
	t.Parallel()
	var w waiters
	w.reach(5)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for index, want := range map[uint64]error{4: nil, 5: nil, 6: context.Canceled} {
		if err := w.wait(ctx, index); !errors.Is(err, want) {
			t.Errorf("wait(%d) at index 5: %v, want %v", index, err, want)
		}
	}
}
