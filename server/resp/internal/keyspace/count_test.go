package keyspace

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
	"github.com/ringraft/ringraft/transport/caller"
)

// countedNode has a replica of group 1 with 100 keys. Node n2 leads that group and group 2, where each entry adds a key.
type countedNode struct {
	peers.Network
	leased  bool
	entries atomic.Int64 // of group 2
}

func (n *countedNode) Others() []string            { return []string{"n2"} }
func (n *countedNode) Reachable(string) bool       { return true }
func (n *countedNode) Lost(uint64) bool            { return false }
func (n *countedNode) Applied(group uint64) uint64 { return group % 2 }

func (n *countedNode) CountDatabases(_ context.Context, group uint64, fresh bool, _ uint64, _, _ int) ([]clusterop.DatabaseCount, bool) {
	return []clusterop.DatabaseCount{{KeyCount: clusterop.KeyCount{Keys: 100}}}, group == 1 && (n.leased || !fresh)
}

func (n *countedNode) status(_ context.Context, node string) clusterop.NodeStatus {
	if node != "n2" {
		return clusterop.NodeStatus{}
	}
	entries := n.entries.Load()
	return clusterop.NodeStatus{Replicas: []clusterop.ReplicaStatus{
		{Group: 1, Role: "leader", Keys: 200},
		{Group: 2, Role: "leader", Keys: entries, Applied: uint64(entries)},
	}}
}

func TestCountsComeFromTheNearestSourceThatIsFreshEnough(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		level   op.Level
		leased  bool
		written uint64 // in group 2
		pause   time.Duration
		want    int64
	}{
		"the replica and the cache": {level: op.Fresh, leased: true, want: 101},
		"after an own write":        {level: op.Fresh, leased: true, written: 2, want: 102},
		"after a pause":             {level: op.Fresh, leased: true, pause: peers.StatusLife, want: 102},
		"without a lease":           {level: op.Fresh, want: 202},
		"local needs no lease":      {level: op.Local, want: 101},
		"linearizable":              {level: op.Linearizable, leased: true, want: 202},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				node := &countedNode{leased: test.leased}
				others := peers.New(node)
				defer others.Close()
				counter := Counter{Local: node, Survey: peers.NewSurvey(others, "n1", node.status)}
				session := caller.Options{Level: test.level, Seen: new(caller.Seen)}
				node.entries.Store(1)
				counter.Count(t.Context(), 0, []uint64{1, 2}, session)

				node.entries.Store(2)
				session.Seen.Note(2, test.written)
				time.Sleep(test.pause)
				if got := counter.Count(t.Context(), 0, []uint64{1, 2}, session).Databases[0].Keys; got != test.want {
					t.Errorf("%d keys, want %d", got, test.want)
				}
			})
		})
	}
}
