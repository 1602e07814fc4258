package stats

import (
	"testing"

	"github.com/ringraft/ringraft/internal/memory/sizing"
)

func TestRemovalsDoNotFallWhenReplicasChange(t *testing.T) {
	t.Parallel()
	var removals Removals
	for _, step := range []struct {
		name   string
		groups map[uint64]sizing.Removals
		want   uint64
	}{
		{"two groups", map[uint64]sizing.Removals{1: {Evicted: 5}, 2: {Evicted: 7}}, 12},
		{"one has left", map[uint64]sizing.Removals{1: {Evicted: 6}}, 13},
		{"it is back", map[uint64]sizing.Removals{1: {Evicted: 6}, 2: {Evicted: 2}}, 15},
	} {
		got := removals.Total(WholeNode, func(int) map[uint64]sizing.Removals { return step.groups })
		if got.Evicted != step.want {
			t.Errorf("%s: %d, want %d", step.name, got.Evicted, step.want)
		}
	}
}
