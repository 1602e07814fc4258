package shard

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/health"
)

func TestPublicHealthKeepsTheWholeDiagnosis(t *testing.T) {
	t.Parallel()
	h := Diagnose(threeNodes(t), []op.NodeStatus{
		{Node: "n1", State: health.StateUp, Silent: []op.Silence{{Node: "n3", For: 30_000, Left: 60_000}}}, {Node: "n3", State: health.StateDown},
	})
	const want = "n3 has been silent for 30 s: start it again, or it is replaced in 60 s"
	if len(h.Problems) != 1 || h.Problems[0].Cause != Silent || h.Now(h.Problems[0]) != want || h.String() != "degraded: "+want {
		t.Errorf("got %q with the problems %v, want only %q", h, h.Problems, want)
	}
	if h.Problems = nil; h.String() != "healthy: 3 nodes, 2 groups" {
		t.Errorf("without its problems: %q, want it healthy", h)
	}
}
