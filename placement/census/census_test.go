package census

import (
	"errors"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

func TestEachGroupNeedsAReplica(t *testing.T) {
	m := placement.Map{Groups: []placement.Group{{ID: 1}, {ID: 2}}}
	nodes := []clusterop.NodeStatus{{Replicas: []clusterop.ReplicaStatus{{Group: 0}, {Group: 1}}}, {}, {Replicas: []clusterop.ReplicaStatus{{Group: 2}}}}
	if err := Check(m, nodes); err != nil {
		t.Errorf("with all groups: %v", err)
	}
	if err := Check(m, nodes[:2]); !errors.Is(err, op.ErrUnavailable) {
		t.Errorf("without group 2: %v, want %v", err, op.ErrUnavailable)
	}
}
