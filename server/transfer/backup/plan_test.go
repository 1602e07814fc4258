package backup

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// mapWith returns a cluster with settings such as "maxmemory=1MiB". Its node has room for 1 GiB.
func mapWith(t *testing.T, cluster, settings string) placement.Map {
	t.Helper()
	m, err := placement.New(cluster, []placement.Node{{ID: "n1", Room: 1 << 30}}, 2, 1, placement.Settings{})
	m.FeatureLevel = op.NewestFeatures
	for setting := range strings.FieldsSeq("max-bytes=auto " + settings) {
		if name, value, _ := strings.Cut(setting, "="); err == nil {
			m, err = m.WithSetting(name, value)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return m.WithLimits()
}

func TestSettingsMustSuitTheRecordsAndTheNodes(t *testing.T) {
	for _, test := range []struct {
		saved, own, from string
		groups           int
		restored         bool
		note             string
	}{
		{saved: "maxmemory=64MiB", restored: true},
		{saved: "maxmemory=64GiB", restored: true}, // the node's room still applies
		{saved: "maxmemory=16MiB", note: "would not fit"},
		{saved: "maxmemory=64MiB", own: "max-bytes=100MiB", note: "limit of its own"},
		{saved: "max-bytes=64MiB", groups: 2, restored: true},
		{saved: "max-bytes=64MiB", groups: 8, note: "for 8 groups"},
		{saved: "max-bytes=64GiB", groups: 2, note: "that much memory"},
		{saved: "max-value-bytes=1MiB", note: "longer values"},
		{saved: "max-value-bytes=2MiB", restored: true},
		{saved: "maxmemory-policy=allkeys-lfu", restored: true},
		{saved: "maxmemory-policy=volatile-allstrings-lru", restored: true},
		{saved: "maxmemory-policy=allkeys-lfu", own: "maxmemory-policy=volatile-allstrings-lru", note: "keeps its maxmemory-policy"},
		{saved: "memory-copies=2", note: "depends on the nodes"},
		{saved: "compress=on", restored: true},
		{saved: "durability=memory", restored: true, note: "durability"},
		{saved: "durability=memory", own: "durability=os", note: "keeps its durability"},
		{saved: "durability=memory", from: "target", note: "keeps its durability"},
	} {
		plan := NewPlan(Summary{
			Saved:         clusterop.Saved{Cluster: test.from, Groups: make([]clusterop.SavedGroup, test.groups)},
			Configuration: mapWith(t, "source", test.saved).Configuration(), HasConfiguration: true,
			Slots: []int64{10 << 20}, LongestValue: 2 << 20,
		}, mapWith(t, "target", test.own))
		err := plan.AddSettings()
		notes := strings.Join(plan.Notes, "\n")
		if err != nil || (len(plan.Settings) == 1) != test.restored || !strings.Contains(notes, test.note) || test.note == "" && notes != "" {
			t.Errorf("%+v: restores %v, says %q (%v)", test, plan.Settings, notes, err)
		}
	}
}

func TestRevocationsLockNobodyOut(t *testing.T) {
	certificate := func(serial string) placement.Certificate { return placement.Certificate{Serial: serial, Ends: 2000} }
	ofNode, ofClient, stolen := certificate("a"), certificate("b"), certificate("c")
	source, target := mapWith(t, "source", ""), mapWith(t, "target", "")
	source.Revoked = []placement.Certificate{ofNode, ofClient, stolen}
	source.Pinned = [][]byte{[]byte("hot")}
	target.Used = []placement.Certificate{ofNode}
	saved := Summary{Configuration: source.Configuration(), HasConfiguration: true}
	plan := NewPlan(saved, target)
	if err := plan.AddUsers(nil, ofClient.Serial); err != nil {
		t.Fatal(err)
	}
	next, _, err := target.WithPrivate(plan.Private, 1000)
	if err != nil || !slices.Equal(next.Revoked, []placement.Certificate{stolen}) || len(next.Pinned) != 1 || next.Epoch != target.Epoch+1 {
		t.Errorf("revoked %v, pinned %q, epoch %d after %d (%v)", next.Revoked, next.Pinned, next.Epoch, target.Epoch, err)
	}
}
