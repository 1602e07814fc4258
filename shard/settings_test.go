package shard_test

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

// TestOlderNodesGetNoSettingThatTheyDoNotKnow: it needs the feature level with which it came.
func TestOlderNodesGetNoSettingThatTheyDoNotKnow(t *testing.T) {
	t.Parallel()
	m, err := placement.New("c1", []placement.Node{{ID: "n1", Native: "10.0.0.1:7401", Peer: "10.0.0.1:7402"}}, 1, 1, placement.Settings{})
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		value string
		level uint64
	}{
		"read-leases": {"off", op.ReadLeases}, "replace-after": {"off", op.Elastic}, "move-rate": {"1MiB", op.MoveRate},
		"notify-keyspace-events": {"Ex", op.KeyEvents}, "balance": {"off", op.Balance}, "durability": {"os", op.Durability}, "eviction": {"s3-fifo", op.EvictionPolicy},
	} {
		m.FeatureLevel = test.level - 1
		if _, err := m.WithSetting(name, test.value); err == nil {
			t.Errorf("%s is changed at level %d", name, m.FeatureLevel)
		}
		m.FeatureLevel = test.level
		if _, err := m.WithSetting(name, test.value); err != nil {
			t.Errorf("%s, level %d: %v", name, m.FeatureLevel, err)
		}
	}
}
