package placement

import (
	"slices"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// withUpgraded changes a setting at feature level 58.
func withUpgraded(t *testing.T, m Map, name, value string) Map {
	t.Helper()
	m.FeatureLevel = op.FewerReplicas
	return sure(t)(m.WithSetting(name, value))
}

func TestLoweringReplicasNeedsTheFeatureLevel(t *testing.T) {
	t.Parallel()
	_, err := roleMap(t, 1, 0, "n1 n2 n3").WithSetting(ReplicasSetting, "1")
	wantError(t, err, "cluster upgrade")
}

func TestTheLeastUsefulReplicasAreDropped(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		nodes  string
		report Report
		want   string
	}{
		"followers":                 {"n1 n2 n3", Report{}, "n1"},
		"a witness":                 {"n1 n2 w1", Report{}, "n1"},
		"a silent one":              {"n1 n2 n3", Report{Silent: map[string]bool{"n1": true}}, "n2"},
		"a broken one":              {"n1 n2 n3", Report{Broken: map[Site]bool{{1, "n1"}: true}}, "n2"},
		"full disks":                {"n1 n2 n3", Report{Unfit: map[string]bool{"n1": true, "n2": true}}, "n3"},
		"none without a majority":   {"n1 n2 n3", Report{Silent: map[string]bool{"n1": true, "n2": true}}, "n1 n2 n3"},
		"no witness that is needed": {"n1 n2 w1", Report{Silent: map[string]bool{"n1": true}}, "n1 n2 (w1)"},
	} {
		m := withUpgraded(t, roleMap(t, 1, 0, test.nodes), ReplicasSetting, "1")
		test.report.Standalone = true
		changes, after := NewPlanner(m, test.report).Foresee()
		copies := slices.ContainsFunc(changes, func(p Proposal) bool { return !p.Change.Surplus })
		if got := rolesOf(after.Groups[0]); got != test.want || copies {
			t.Errorf("%s: the group is on %s after %+v, want %s", name, got, changes, test.want)
		}
	}
}

func TestAFullClusterGainsRoomWithFewerReplicas(t *testing.T) {
	t.Parallel()
	m := settled(t, withUpgraded(t, roleMap(t, 12, 0, twelveNodes), ReplicasSetting, "5"), Report{})
	for _, replicas := range []string{"3", "1"} {
		m = changed(t, m, func(m Map) (Map, error) { return m.WithSetting(ReplicasSetting, replicas) })
		possible := int64(12*1000<<20) / int64(m.Copies)
		if m.Capacity() < possible/10*8 || slices.ContainsFunc(m.Groups, m.hasSurplus) {
			t.Errorf("replicas %s: room for %d of %d bytes in %+v", replicas, m.Capacity(), possible, m.Groups)
		}
	}
}

func TestOlderClientsAcceptAMapThatDropsAVoter(t *testing.T) {
	t.Parallel()
	m := withUpgraded(t, roleMap(t, 1, 0, "n1 n2 w1"), ReplicasSetting, "1")
	m = sure(t)(m.WithChange(1, NewPlanner(m, Report{}).Next()[0].Change))
	m.Groups[0].Change.Surplus = false // they do not know the field
	sure(t)(m, nil)
}

func TestAPlannedDropIsVoidOnceReplicasAreRaised(t *testing.T) {
	t.Parallel()
	m := withUpgraded(t, roleMap(t, 1, 0, "n1 n2 n3"), ReplicasSetting, "1")
	drop := NewPlanner(m, Report{}).Next()[0].Change
	m = sure(t)(m.WithSetting(ReplicasSetting, "3"))
	m = sure(t)(m.WithChange(1, drop))
	if c := m.Groups[0].Change; c != nil {
		t.Errorf("change %+v, want none", c)
	}
}
