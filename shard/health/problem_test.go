package health

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// TestStatusSaysWhatHappensToSilentNodes, and when.
func TestStatusSaysWhatHappensToSilentNodes(t *testing.T) {
	t.Parallel()
	const minute = 60_000
	for _, test := range []struct {
		silent []clusterop.Silence
		want   string
	}{
		{nil, "degraded: n3 does not answer; start it again"},
		{
			[]clusterop.Silence{{Node: "n3", For: 4 * minute, Left: 6 * minute}},
			"degraded: n3 has been silent for 4 min: start it again, or it is replaced in 6 min",
		},
		{
			[]clusterop.Silence{{Node: "n3", For: 30_000, Left: 0, Kept: "no other node can take its replicas"}},
			"degraded: n3 has been silent for 30 s: start it again; no replacement, because no other node can take its replicas",
		},
	} {
		m, nodes := healthyCluster(t)
		nodes[0].Silent = test.silent
		stop(nodes, 2)
		h := Diagnose(m, nodes)
		if got := h.String(); got != test.want {
			t.Errorf("got %q, want %q", got, test.want)
		}
		if got, want := h.Problems[0].String(), "n3 does not answer; start it again"; got != want {
			t.Errorf("the log has %q, want a sentence that stays the same", got)
		}
	}
	m, nodes := healthyCluster(t)
	nodes[0].Silent = []clusterop.Silence{{Node: "n2", For: 4 * minute, Left: 6 * minute}, {Node: "n3", For: 3 * 60 * minute, Left: 7 * minute}}
	h := Diagnose(m, nodes)
	want := "n2 and n3 have been silent for 3 h: start them again, or n2 is replaced in 6 min"
	if got := h.Now(Problem{Cause: Silent, Nodes: []string{"n2", "n3"}}); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
