package metagroup

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/placement"
)

// TestAPauseOfTheLeaderIsNoSilenceOfOthers: after an hour in which all nodes were stopped, the one that was just being restarted must
// not lose its replicas.
func TestAPauseOfTheLeaderIsNoSilenceOfOthers(t *testing.T) {
	t.Parallel()
	var m Replica
	cluster, silent := placement.Map{Nodes: []placement.Node{{ID: "n1"}, {ID: "n2"}}}, map[string]bool{"n2": true}
	now := time.Now()
	for _, step := range []struct{ later, want time.Duration }{
		{0, 0}, {10 * time.Second, 10 * time.Second}, {time.Hour, 10 * time.Second}, {30 * time.Second, 40 * time.Second},
	} {
		now = now.Add(step.later)
		m.noteSilent(cluster, silent, now)
		if got := now.Sub(m.silent.known["n2"].since); got != step.want {
			t.Errorf("%v later n2 has been silent for %v, want %v", step.later, got, step.want)
		}
	}
}
