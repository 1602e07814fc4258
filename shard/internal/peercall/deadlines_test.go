package peercall

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// echoNetwork returns each call after a delay, without its deadline.
type echoNetwork struct {
	Network
	delay time.Duration
}

func (n *echoNetwork) Call(_ context.Context, _ string, request []byte) ([]byte, error) {
	time.Sleep(n.delay)
	if Kind(request[0]) != Timed {
		return request, nil
	}
	kind, body, err := OpenTimed(request[1:], time.Now().UnixMilli())
	return append([]byte{byte(kind)}, body...), err
}

func TestLateCallsAreRefusedUnlessAllAreLate(t *testing.T) {
	const busy, late = 100 * time.Millisecond, time.Second
	for name, tc := range map[string]struct {
		queued  time.Duration
		delays  []time.Duration
		refused []int
	}{
		"stalls":             {delays: []time.Duration{0, late, 0, late, 0, late}, refused: []int{1, 3, 5}},
		"a distant node":     {delays: []time.Duration{late, late, late, late, late, slowTime, late}, refused: []int{0, 1, 2, 3, 6}},
		"a busy node stalls": {delays: []time.Duration{busy, busy, busy, late, busy}, refused: []int{0, 1, 3}},
		"the sender stalls":  {queued: late, delays: []time.Duration{0}, refused: []int{0}},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := &echoNetwork{}
			c := New(Config{Clock: func() int64 { return time.Now().UnixMilli() }})
			c.Connect(network)
			var refused []int
			for i, delay := range tc.delays {
				network.delay = delay
				call := []byte{byte(Serve), 'x'}
				answer, err := c.CallPromptly(t.Context(), "n2", slices.Grow(slices.Clone(call), trailerSize), time.Now().Add(-tc.queued))
				if err != nil {
					refused = append(refused, i)
				} else if !slices.Equal(answer, call) {
					t.Errorf("%s: the node got %q, want %q", name, answer, call)
				}
			}
			if !slices.Equal(refused, tc.refused) {
				t.Errorf("%s: calls %v were refused, want %v", name, refused, tc.refused)
			}
		})
	}
}
