package shard

import (
	"context"
	"errors"
	"testing"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/storage"
)

// TestVotersChangeOnlyIfTheNewestMapSaysSo. The group has no replica here, so that it could not take the step.
func TestVotersChangeOnlyIfTheNewestMapSaysSo(t *testing.T) {
	t.Parallel()
	mc := &memberChanges{}
	mc.confirms = func(context.Context, placement.Group) bool { return false }
	for _, do := range []stepKind{stepVote, stepExpel} {
		if err := mc.take(t.Context(), placement.Group{}, step{do: do}); !errors.Is(err, errUnwanted) {
			t.Errorf("step %d: %v, want %v", do, err, errUnwanted)
		}
	}
}

// TestWhoeverHasJoinedIgnoresOlderMaps: in these, a node of the same name had other data.
func TestWhoeverHasJoinedIgnoresOlderMaps(t *testing.T) {
	t.Parallel()
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	n, err := New(Config{ID: "n1", Native: "n1", Peer: "n1", Store: store, Join: []string{"n2"}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if err := store.Join("c", map[string]string{"n1": store.Identity().Incarnation}, 9); err != nil {
		t.Fatal(err)
	}
	old, err := placement.New("c", []placement.Node{{ID: "n1", Incarnation: "older"}}, 1, 1, placement.Settings{})
	if err != nil {
		t.Fatal(err)
	}
	if err := n.hosting.follow(old); err != nil || len(n.replicas.all()) > 0 {
		t.Errorf("%d replicas of the map from before are here, %v", len(n.replicas.all()), err)
	}
}
