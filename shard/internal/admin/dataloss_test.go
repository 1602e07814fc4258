package admin

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

func TestOnlyALeaderWithItsWholeStateRulesOutLastingData(t *testing.T) {
	t.Parallel()
	m := placement.Map{Groups: []placement.Group{{ID: 1}}}
	for name, test := range map[string]struct {
		replica op.ReplicaStatus
		refused bool
	}{
		"a leader":              {op.ReplicaStatus{Group: 1, Role: "leader"}, false},
		"a leader with a queue": {op.ReplicaStatus{Group: 1, Role: "leader", Lasting: true}, true},
		"a leader that replays": {op.ReplicaStatus{Group: 1, Role: "leader", Replaying: true}, true},
		"a follower":            {op.ReplicaStatus{Group: 1, Role: "follower"}, true},
	} {
		err := checkOnlyCached(m, []op.NodeStatus{{Replicas: []op.ReplicaStatus{test.replica}}})
		if (err != nil) != test.refused {
			t.Errorf("%s: got %v; want a refusal: %v", name, err, test.refused)
		}
	}
}
