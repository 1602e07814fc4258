package placement_test

import (
	"slices"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

func newCache(t *testing.T) placement.Map {
	t.Helper()
	nodes := []placement.Node{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "d"}}
	m, err := placement.New("cluster", nodes, 1, 3, placement.Settings{ResetsGroups: true, Automatic: true, MaxMemory: 128 << 20})
	if err != nil {
		t.Fatal(err)
	}
	m.FeatureLevel = op.Resets
	return m.WithLimits()
}

// beginMove moves the first replica of group 1 to the node that has none.
func beginMove(t *testing.T, m placement.Map) (placement.Map, placement.Change) {
	t.Helper()
	free := slices.IndexFunc(m.Nodes, func(n placement.Node) bool { return len(m.Replicas(n.ID)) == 0 })
	m, err := m.WithChange(1, placement.Change{Add: placement.Replica{Node: m.Nodes[free].ID}, Drop: &m.Groups[0].Replicas[0]})
	if err != nil {
		t.Fatal(err)
	}
	return m, *m.Groups[0].Change
}

func TestTheReplicaOfAnAbortedMoveMayVoteUntilAMoveIsDone(t *testing.T) {
	t.Parallel()
	m, aborted := beginMove(t, newCache(t))
	m = m.WithoutChange(1, aborted.ID, false)
	if voters := m.Groups[0].PossibleVoters(); len(voters) != 4 || !slices.Contains(voters, aborted.Add) {
		t.Errorf("after the abort, these may vote: %v", voters)
	}
	m, done := beginMove(t, m)
	m = m.WithoutChange(1, done.ID, true)
	if voters := m.Groups[0].PossibleVoters(); !slices.Equal(voters, m.Groups[0].Replicas) {
		t.Errorf("after the next move, these may vote: %v", voters)
	}
}

func TestAResetNeedsTheGroupAsItWasSurveyed(t *testing.T) {
	t.Parallel()
	m := newCache(t)
	surveyed := m.Groups
	m, change := beginMove(t, m)
	if _, err := m.WithResets(surveyed, 1); err == nil {
		t.Error("a group is reset whose new replica was not asked")
	}
	if _, err := m.WithoutChange(1, change.ID, false).WithResets(surveyed, 1); err == nil {
		t.Error("a group is reset whose stray was not asked")
	}
	m.Restoring = m.Epoch
	next, err := m.WithResets(m.Groups, 1)
	if err != nil || next.Check() != nil || next.Groups[0].Change != nil || next.Restoring != 0 || next.Groups[0].Replicas[0].Generation != next.Epoch {
		t.Errorf("after a reset: %+v, restore %d, %v", next.Groups[0], next.Restoring, err)
	}
	m.Settings.ResetsGroups = false
	if _, err := m.WithResets(m.Groups, 1); err == nil {
		t.Error("a group is reset after the setting was turned off")
	}
}

func TestOnlyACacheFitsItselfToItsVolumes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		resets         bool
		volume, wanted int64
	}{{true, 32 << 20, 32 << 20}, {true, 1 << 30, 128 << 20}, {false, 32 << 20, 128 << 20}} {
		m := newCache(t)
		m.Settings.ResetsGroups = c.resets
		m = m.WithNode(placement.Node{ID: m.Groups[0].Replicas[0].Node, VolumeRoom: c.volume}).WithLimits()
		if got := m.MaxBytesOf(1); got != c.wanted || (len(m.SmallVolumes()) > 0) != (got == c.volume) {
			t.Errorf("%+v: the limit is %d, and small volumes are %v", c, got, m.SmallVolumes())
		}
	}
}
