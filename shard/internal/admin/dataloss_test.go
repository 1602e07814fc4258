package admin

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

func TestOnlyALeaderWithItsWholeStateRulesOutLastingData(t *testing.T) {
	t.Parallel()
	m := placement.Map{Groups: []placement.Group{{ID: 1}}}
	for name, test := range map[string]struct {
		replica clusterop.ReplicaStatus
		refused bool
	}{
		"a leader":              {clusterop.ReplicaStatus{Group: 1, Role: "leader"}, false},
		"a leader with a queue": {clusterop.ReplicaStatus{Group: 1, Role: "leader", Lasting: true}, true},
		"a leader that replays": {clusterop.ReplicaStatus{Group: 1, Role: "leader", Replaying: true}, true},
		"a follower":            {clusterop.ReplicaStatus{Group: 1, Role: "follower"}, true},
	} {
		err := checkOnlyCached(m, []clusterop.NodeStatus{{Replicas: []clusterop.ReplicaStatus{test.replica}}})
		if (err != nil) != test.refused {
			t.Errorf("%s: got %v; want a refusal: %v", name, err, test.refused)
		}
	}
}
