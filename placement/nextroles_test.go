package placement

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/short"
)

// settled returns the map when the planner has nothing left to do.
func settled(t *testing.T, m Map, r Report) Map {
	t.Helper()
	_, m = NewPlanner(m, r).Foresee()
	return sure(t)(m, nil)
}

func joined(t *testing.T, m Map, node string) Map {
	t.Helper()
	return changed(t, m, func(m Map) (Map, error) { return m.WithJoined(roleNode(node)) })
}

// sentences returns what the planner wants now.
func sentences(m Map, r Report) string {
	var all []string
	for _, p := range NewPlanner(m, r).Next() {
		all = append(all, p.Summary().String())
	}
	return strings.Join(all, "; ")
}

// reported returns a report in which the replicas are as a map says.
func reported(m Map, percent int64) Report {
	w := walk{Map: m, Report: filled(m, percent)}
	w.followRoles()
	return w.Report
}

func TestTwoDataNodesAndAWitnessFormInAnyOrderAndGrow(t *testing.T) {
	t.Parallel()
	for _, groups := range []int{1, 4} {
		for _, order := range [][]string{{"n2", "w1"}, {"w1", "n2"}} {
			m := roleMap(t, groups, 0, "n1")
			records := filled(m, 100)
			for _, node := range order {
				m = settled(t, sure(t)(m.WithJoined(roleNode(node))), records)
			}
			wantRoles(t, m, "n1 n2 (w1)")
			report := filled(m, 100)
			report.ClusterPort = true
			if got := sentences(m, report); got != "" || len(m.Groups) != groups || m.SharesLeaders() {
				t.Errorf("%v: %d groups, want %d; changes: %s", order, len(m.Groups), groups, got)
			}
			for nodes := int64(3); nodes <= 5; nodes++ {
				m = joined(t, m, fmt.Sprint("n", nodes))
				if got, possible := m.Capacity()>>20, nodes*1000/2; got < possible*9/10 || len(m.Replicas("w1")) != len(m.Groups) {
					t.Errorf("%d data nodes hold %d of %d MiB; w1 has %d of %d groups", nodes, got, possible, len(m.Replicas("w1")), len(m.Groups))
				}
			}
		}
	}
}

func TestWitnessGetsReplicasOnlyIfItIsNeeded(t *testing.T) {
	t.Parallel()
	m := joined(t, roleMap(t, 8, 0, "n1 n2 n3"), "w1")
	wantRoles(t, m, "n1 n2 n3")
	lost := sure(t)(m.WithState("n3", Lost))
	wantRoles(t, settled(t, sure(t)(lost.WithJoined(Node{ID: "n3", Incarnation: "2"})), Report{}), "n1 n2 n3")
	wantRoles(t, settled(t, sure(t)(lost.WithJoined(roleNode("n4"))), Report{}), "n1 n2 n4")
	wantRoles(t, settled(t, lost, Report{}), "n1 n2 (w1)")
	wantRoles(t, settled(t, sure(t)(m.WithState("n3", Leaving)), Report{}), "n1 n2 (w1)")
	for _, g := range joined(t, roleMap(t, 4, 0, "n1/a n2/a n3/b"), "w1/c").Groups {
		if !g.IsCold("w1") || !slices.Contains(g.Warm(), "n3") {
			t.Errorf("group %d is on %s, want three zones", g.ID, rolesOf(g))
		}
	}
}

func TestReaderReplacesALostColdReplicaIfNoOtherNodeCan(t *testing.T) {
	t.Parallel()
	m := joined(t, roleMap(t, 1, 0, "n1/a n2/b w1/c"), "n3/d")
	m = settled(t, sure(t)(m.WithReaders("d", 1)), Report{})
	if _, reads := m.Groups[0].reader("n3"); !reads {
		t.Fatalf("n3 has no reader of the group on %s", rolesOf(m.Groups[0]))
	}
	wantRoles(t, settled(t, sure(t)(m.WithState("w1", Lost)), Report{}), "n1 n2 n3")

	m = sure(t)(m.WithSetting("memory-copies", "2"))
	g := settled(t, sure(t)(m.WithState("w1", Lost)), Report{}).Groups[0]
	if _, stays := g.Member("w1"); stays || len(g.Replicas) != 3 || len(g.Cold) != 1 {
		t.Errorf("with memory-copies 2, the group is on %s, want two warm replicas and a cold one", rolesOf(g))
	}
}

func TestColdReplicaWakesDuringAnOutageIfTheLimitsHaveRoom(t *testing.T) {
	t.Parallel()
	first := sure(t)(roleMap(t, 3, 2, "n1 n2 n3").WithSetting("max-bytes", "300MiB"))
	report := reported(first, 1)
	report.Silent = map[string]bool{"n1": true}
	if got := sentences(first, report); got != "" {
		t.Errorf("during a restart: %s", got)
	}
	report.Absent = report.Silent
	for _, maxBytes := range []string{"auto", "400MiB"} {
		m := sure(t)(first.WithSetting("max-bytes", maxBytes))
		if got, why := sentences(m, report), NewPlanner(m, report).WaitingWakes(); got != "" || !strings.Contains(fmt.Sprint(why), "the limits leave its node no room") {
			t.Errorf("max-bytes %s: changes %q, reasons %q", maxBytes, got, why)
		}
	}
	if got := sentences(sure(t)(first.WithRestore()), report); got != "" {
		t.Errorf("during a restore: %s", got)
	}
	m := settled(t, first, report)
	for _, g := range m.Groups {
		if g.IsCold("n2") || g.IsCold("n3") {
			t.Errorf("during the outage, group %d is on %s", g.ID, rolesOf(g))
		}
	}
	if got := sentences(m, reported(first, 1)); got != "" {
		t.Errorf("before the replicas are awake: %s", got)
	}
	m = settled(t, m, Report{})
	for _, n := range m.Nodes {
		if m.groupsInMemory(n.ID) != 2 || len(m.Groups) != 3 {
			t.Errorf("afterwards, %s has %d of %d groups in memory", n.ID, m.groupsInMemory(n.ID), len(m.Groups))
		}
	}
}

func TestColdReplicasWarmAsFarAsNothingIsEvicted(t *testing.T) {
	t.Parallel()
	for name, m := range map[string]Map{
		"the setting":  sure(t)(roleMap(t, 3, 2, "n1 n2 n3").WithSetting(MemoryCopiesSetting, "all")),
		"a small node": sure(t)(roleMap(t, 4, 0, "n1 n2 w3").WithNode(Node{ID: "w3", Room: 500 << 20}), nil),
	} {
		wantRoles(t, settled(t, m, filled(m, 45)), "n1 n2 "+m.Nodes[2].ID)
		full := filled(m, 90)
		after := settled(t, m, full)
		if why := NewPlanner(after, full).WaitingWakes(); after.Capacity() < m.Capacity()/10*9-Slots || !strings.Contains(fmt.Sprint(why), "its node has no room") {
			t.Errorf("%s: the capacity goes from %d to %d; reasons %q", name, m.Capacity(), after.Capacity(), why)
		}
	}
	m := sure(t)(roleMap(t, 3, 2, "n1 n2 n3").WithSetting(MemoryCopiesSetting, "all"))
	starting := reported(m, 10)
	maps.DeleteFunc(starting.Awake, func(s Site, _ bool) bool { return s.Group == 1 })
	if got := sentences(m, starting); got != "" || sentences(m, reported(m, 10)) == "" {
		t.Errorf("the limits must fall only once the size of group 1 is known: %q", got)
	}
}

func TestColdReplicaTakesOverIfNoOtherNodeHasRoom(t *testing.T) {
	t.Parallel()
	for _, state := range []NodeState{Lost, Leaving} {
		m := sure(t)(roleMap(t, 1, 2, "n1 n2 n3").WithJoined(Node{ID: "small", Room: 10 << 20}))
		report := filled(m, 100)
		report.Standalone, report.onlyMoves = true, true
		wantRoles(t, settled(t, sure(t)(m.WithState("n1", state)), report), "n2 n3 (small)")
	}
}

func TestSplitsKeepTheRoles(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		memoryCopies    int
		nodes, maxBytes string
		percent         int64
		want            string
	}{
		{0, "n1 n2 w1", "auto", 40, "n1 n2 (w1), dormant []"},
		{0, "n1 n2 w1", "100MiB", 100, "n1 n2 (w1), dormant []"},
		{0, "n1 n2 w1", "auto", 100, "no node has room for a copy"},
		{0, "n1 n2 w1 w2", "auto", 100, "no node has room for a copy"},
		{2, "n1 n2 n3", "auto", 100, "n1 n3 (n2), dormant [n1]"},
	} {
		m := sure(t)(sure(t)(roleMap(t, 1, c.memoryCopies, c.nodes).WithSetting("max-bytes", c.maxBytes)).WithGroups(2))
		report := filled(m, c.percent)
		got := fmt.Sprint(NewPlanner(m, report).WaitingSplits())
		for _, p := range NewPlanner(m, report).Next() {
			got = fmt.Sprintf("%s, dormant %v", rolesOf(p.Change.Child.group()), p.Change.Child.Dormant)
			if begun := sure(t)(m.WithChange(p.Group, p.Change)); begun.Capacity() < m.Capacity() {
				t.Errorf("%+v: the split lowers the capacity", c)
			}
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

var growFrom = flag.Int("grow-from", 70, "nodes from which a cluster with two copies grows to 86")

// TestLargeClustersWithTwoCopiesUseTheirMemory however they came about. The disks are even too.
func TestLargeClustersWithTwoCopiesUseTheirMemory(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const nodes = 86
	names := make([]string, nodes)
	for i := range names {
		names[i] = fmt.Sprintf("n%02d/%c", i, 'a'+i%3)
	}
	grow := func(t *testing.T) Map {
		m := roleMap(t, *growFrom*4, 2, strings.Join(names[:*growFrom], " "))
		for i := *growFrom; i < nodes; i++ {
			if i%22 == 0 {
				m = settled(t, m, filled(m, 100))
			}
			m = sure(t)(m.WithJoined(roleNode(names[i])))
		}
		return m
	}
	for name, build := range map[string]func(*testing.T) Map{
		"formed": func(t *testing.T) Map { return roleMap(t, 4*nodes, 2, strings.Join(names, " ")) },
		"grown":  grow,
		"converted": func(t *testing.T) Map {
			return sure(t)(roleMap(t, 4*nodes, 0, strings.Join(names, " ")).WithSetting(MemoryCopiesSetting, "2"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := build(t)
			changes, m := NewPlanner(m, filled(m, 100)).Foresee()
			copies := len(slices.DeleteFunc(changes, func(p Proposal) bool { return p.Change.Roles != nil }))
			p := newRound(m, Report{})
			var disk float64
			for _, n := range p.hosts {
				disk = max(disk, n.disk*nodes/(3*wholeShare))
			}
			used := float64(m.Capacity()) / (nodes * 1000 << 20 / 2)
			t.Logf("%d groups hold %.1f %% of the memory, after %d copies; the fullest disk has %.0f %% of the mean; %d pairs share a group", len(m.Groups), 100*used, copies, 100*disk, p.overlap.Pairs())
			if used < 0.92 || disk > 1.2 {
				t.Error("that is too uneven")
			}
			for _, g := range p.hosted {
				if warm := g.warmNodes(); len(warm) != 2 || p.hosts[warm[0]].Zone == p.hosts[warm[1]].Zone {
					t.Errorf("group %d is on %s", g.ID, rolesOf(g.Group))
				}
			}
		})
	}
}

func TestAChangeOfCopiesSplitsNoGroupThatHasRoom(t *testing.T) {
	t.Parallel()
	for name, m := range map[string]Map{
		"twelve nodes": roleMap(t, 11, 0, twelveNodes),
		"three nodes":  roleMap(t, 1, 0, "n1 n2 n3"),
		"grown":        joined(t, joined(t, roleMap(t, 1, 0, "n1"), "n2"), "n3"),
	} {
		groups := len(m.Groups)
		report := filled(m, 5)
		report.ClusterPort = true
		for _, change := range [][2]string{{MemoryCopiesSetting, "2"}, {MemoryCopiesSetting, "all"}, {ReplicasSetting, "1"}} {
			m.SplitsOnDemand = false
			m = settled(t, withUpgraded(t, m, change[0], change[1]), report)
			if len(m.Groups) != groups {
				t.Fatalf("%s, %v: %d groups became %d", name, change, groups, len(m.Groups))
			}
		}
	}
}

func TestGroupsSplitLaterForTheirDataOrForANewNode(t *testing.T) {
	t.Parallel()
	for nodes, groups := range map[string]int{twelveNodes: 11, "n1 n2 n3": 1} {
		m := settled(t, withUpgraded(t, roleMap(t, groups, 0, nodes), MemoryCopiesSetting, "2"), Report{})
		full := changed(t, m, func(m Map) (Map, error) { return m, nil })
		if possible := int64(len(m.Nodes)) * 1000 << 20 / 2; full.Capacity() < possible/10*9 {
			t.Errorf("%d full nodes have room for %d of %d bytes", len(m.Nodes), full.Capacity(), possible)
		}
		larger := settled(t, sure(t)(m.WithJoined(roleNode("new"))), Report{})
		if len(larger.Groups) == groups {
			t.Errorf("%d nodes split no group for a new node", len(m.Nodes))
		}
	}
}
