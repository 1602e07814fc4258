package placement

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
)

// roleNode reads "n1" or "n1/zone". Names that begin with w are witnesses. The others have room for 1000 MiB.
func roleNode(text string) Node {
	id, zone, _ := strings.Cut(text, "/")
	return Node{ID: id, Incarnation: "1", Zone: zone, Room: 1000 << 20, Witness: id[0] == 'w'}
}

// roleMap returns a first map with automatic limits and three replicas.
func roleMap(t rapid.TB, groups, memoryCopies int, nodes string) Map {
	t.Helper()
	var all []Node
	for _, text := range strings.Fields(nodes) {
		all = append(all, roleNode(text))
	}
	m := sure(t)(New("c", all, groups, 3, Settings{Automatic: true, MemoryCopies: memoryCopies}))
	m.FeatureLevel = op.ColdReplicas
	return m.WithLimits()
}

// sure returns a function that completes a change of a map as the meta group does, and fails the test after an error.
func sure(t rapid.TB) func(Map, error) Map {
	return func(m Map, err error) Map {
		t.Helper()
		if err == nil {
			err = m.Check()
		}
		if err != nil {
			t.Fatal(err)
		}
		return m.WithLimits()
	}
}

// rolesOf returns a text such as "n1 n2 (w1)" for a group.
func rolesOf(g Group) string {
	text := strings.Join(slices.Sorted(slices.Values(g.Warm())), " ")
	for _, node := range g.Cold {
		text += " (" + node + ")"
	}
	return text
}

func wantRoles(t *testing.T, m Map, want string) {
	t.Helper()
	for _, g := range m.Groups {
		if got := rolesOf(g); got != want {
			t.Errorf("group %d is on %s, want %s", g.ID, got, want)
		}
	}
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("err = %v, want %q", err, want)
	}
}

func TestMemoryCopiesStayAMajority(t *testing.T) {
	t.Parallel()
	first := roleMap(t, 1, 0, "n1 n2 n3")
	two := sure(t)(first.WithSetting(MemoryCopiesSetting, "2"))
	five := sure(t)(sure(t)(two.WithSetting(MemoryCopiesSetting, "3")).WithSetting(ReplicasSetting, "5"))
	old := first
	old.FeatureLevel--
	for _, c := range []struct {
		m                 Map
		name, value, want string
	}{
		{first, MemoryCopiesSetting, "1", "each crash is an outage"},
		{first, MemoryCopiesSetting, "0", "it must be all, or lie between 2 and 7"},
		{first, MemoryCopiesSetting, "two", "it must be all, or lie between 2 and 7"},
		{five, MemoryCopiesSetting, "2", "5 replicas need at least 3"},
		{two, ReplicasSetting, "5", "raise memory-copies first"},
		{old, MemoryCopiesSetting, "2", "cluster upgrade"},
	} {
		after, err := c.m.WithSetting(c.name, c.value)
		wantError(t, err, c.want)
		if !reflect.DeepEqual(after, c.m) {
			t.Errorf("the refused %s %s changes the map", c.name, c.value)
		}
	}
	back := sure(t)(two.WithSetting(MemoryCopiesSetting, "all"))
	if got := fmt.Sprint(EventsBetween(first, two, ""), EventsBetween(two, back, "")); got != "[memory-copies is 2 now] [memory-copies is all now]" {
		t.Errorf("events %s", got)
	}
	if !slices.ContainsFunc(two.ListSettings(), func(s Setting) bool { return s.Name == MemoryCopiesSetting && s.Value == "2" }) {
		t.Errorf("settings %v", two.ListSettings())
	}
}

func TestFirstMapHasItsRoles(t *testing.T) {
	t.Parallel()
	for nodes, want := range map[string]string{
		"n1 n2 w1":            "n1 n2 (w1)",
		"n1 n2 n3 w1":         "n1 n2 n3",
		"n1/a n2/b n3/c w1/d": "n1 n2 n3",
		"n1/a n2/b w1/a w2/c": "n1 n2 (w2)",
	} {
		m := roleMap(t, 4, 0, nodes)
		wantRoles(t, sure(t)(m.WithOneLeader(), nil), want)
		if next := NewPlanner(m, filled(m, 100)).Next(); len(next) > 0 || m.Capacity() != 1000<<20 || m.MaxMemory() != 1000<<20 {
			t.Errorf("%s: capacity %d, maxmemory %d, changes %+v", nodes, m.Capacity(), m.MaxMemory(), next)
		}
	}
	for _, g := range roleMap(t, 4, 0, "n1/a n2/a n3/b n4/b w1/c").Groups {
		if !g.IsCold("w1") {
			t.Errorf("group %d is on %s, without the third zone", g.ID, rolesOf(g))
		}
	}
	for _, nodes := range [][]Node{{roleNode("w1")}, {roleNode("n1"), roleNode("w1")}, {roleNode("n1"), roleNode("w1"), roleNode("w2")}} {
		_, err := New("c", nodes, 4, 3, Settings{})
		wantError(t, err, "start one without --witness")
	}
	m := sure(t)(roleMap(t, 3, 2, "n1 n2 n3").WithOneLeader(), nil)
	if m.Capacity() < 1499<<20 || len(NewPlanner(m, Report{}).Next()) > 0 {
		t.Errorf("three nodes with two copies hold %d MiB; changes %+v", m.Capacity()>>20, NewPlanner(m, Report{}).Next())
	}
}

func TestRandomFirstMapsKeepTheRules(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var nodes []Node
		for i := range rapid.IntRange(1, 10).Draw(t, "nodes") {
			zone := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "zone")
			nodes = append(nodes, Node{ID: fmt.Sprint("n", i), Zone: zone, Witness: rapid.IntRange(0, 3).Draw(t, "witness") == 3})
		}
		replicas := rapid.SampledFrom([]int{1, 3, 5}).Draw(t, "replicas")
		s := Settings{MemoryCopies: rapid.SampledFrom([]int{0, max(replicas/2+1, 2)}).Draw(t, "memory-copies")}
		m, err := New("c", nodes, rapid.IntRange(1, 12).Draw(t, "groups"), replicas, s)
		if enough := 2*(Map{Nodes: nodes}).Nodes.numData() > min(replicas, len(nodes)); enough != (err == nil) {
			t.Fatalf("enough data nodes: %v; err = %v", enough, err)
		}
		for _, g := range m.Groups {
			if len(g.Warm()) > s.wantedWarm(len(g.Replicas)) {
				t.Fatalf("group %d is on %s", g.ID, rolesOf(g))
			}
		}
	})
}

func TestCheckRefusesWrongRoles(t *testing.T) {
	t.Parallel()
	for want, damage := range map[string]func(*Map, *Group){
		"cluster upgrade":    func(m *Map, _ *Group) { m.FeatureLevel-- },
		"must be a minority": func(_ *Map, g *Group) { *g = g.withCold([]string{"n1", "w1"}) },
		"come last":          func(_ *Map, g *Group) { slices.Reverse(g.Replicas) },
		"must vote":          func(_ *Map, g *Group) { g.Cold = []string{"stranger"} },
		"which is a witness": func(_ *Map, g *Group) { g.Cold = nil },
		"at least 2":         func(m *Map, _ *Group) { m.Settings.MemoryCopies = 1 },
		"2 of the 3 of group 1": func(_ *Map, g *Group) {
			g.Change = &Change{ID: 1, Add: g.Replicas[0], Drop: &g.Replicas[0], Cold: true}
		},
		"group 2 has one in memory on w1": func(_ *Map, g *Group) {
			g.Change = &Change{ID: 1, Child: &Child{Group: 2, Replicas: g.Replicas}}
		},
	} {
		m := roleMap(t, 1, 0, "n1 n2 w1")
		damage(&m, &m.Groups[0])
		wantError(t, m.Check(), want)
	}
}

func TestWitnessesAreRefusedWhereTheyDoNotFit(t *testing.T) {
	t.Parallel()
	m := roleMap(t, 1, 0, "n1 n2 w1")
	_, err := m.WithPreferred(1, "w1")
	wantError(t, err, "its replica is cold")
	_, err = m.WithRecovered(1, "w1")
	wantError(t, err, "restart it without --witness and with enough memory")
	wantError(t, m.CheckWitness("n1"), "too few copies in memory")
	_, err = sure(t)(m.WithState("n1", Lost)).WithJoined(Node{ID: "n1", Incarnation: "2", Witness: true})
	wantError(t, err, "too few copies in memory")
	_, err = NewPlanner(m, Report{}).Vacate("n1", Leaving)
	wantError(t, err, "no other node can take its replicas")
	_, err = sizedMap(t, 1, 1000, 1000, 1000).WithJoined(roleNode("w1"))
	wantError(t, err, "cluster upgrade")

	draining := sure(t)(roleMap(t, 1, 0, "n1 n2 n3 w1").WithState("n3", Leaving))
	draining = sure(t)(draining.WithChange(1, NewPlanner(draining, Report{}).Next()[0].Change))
	wantError(t, draining.CheckWitness("n1"), "too few copies in memory") // when n3's replica has moved to w1
}

func TestRecoveryMakesAWitnessADataNode(t *testing.T) {
	t.Parallel()
	m, revived, lost := roleMap(t, 2, 0, "n1 n2 w1").WithSurvivors([]string{"w1"})
	wantRoles(t, sure(t)(m, nil), "w1")
	if len(revived) != 2 || len(lost) != 0 || m.Nodes.IsWitness("w1") {
		t.Errorf("revived %v, lost %v, nodes %+v", revived, lost, m.Nodes)
	}
	wantError(t, m.CheckWitness("w1"), "start it without --witness")
}

func TestRecoveryFromAColdReplicaEvictsNothing(t *testing.T) {
	t.Parallel()
	m := roleMap(t, 3, 2, "n1 n2 n3")
	cold, warm := m.Groups[0].Cold[0], m.Groups[0].Warm()[0]
	wantError(t, NewPlanner(m, filled(m, 70)).CheckRecovery(1, cold), "would evict keys")
	if err := errors.Join(NewPlanner(m, filled(m, 60)).CheckRecovery(1, cold), NewPlanner(m, filled(m, 100)).CheckRecovery(1, warm)); err != nil {
		t.Error(err)
	}
}

func TestWitnessSizesNoLimit(t *testing.T) {
	t.Parallel()
	m := roleMap(t, 4, 0, "n1 n2 n3")
	small := roleNode("n3")
	small.Witness, small.Room = true, 50<<20
	next := sure(t)(m.WithNode(small), nil)
	wantRoles(t, next, "n1 n2 (n3)")
	if events := EventsBetween(m, next, ""); len(events) != 5 || fmt.Sprint(events[:2]) != "[n3 is a witness node now group 1: the replica on n3 stays only on disk]" {
		t.Errorf("events %v", events)
	}
	next = sure(t)(next.WithJoined(Node{ID: "untold"}))
	if next.Capacity() != m.Capacity() || next.RoomOf("untold") != 1000<<20 || next.RoomOf("n3") != 0 {
		t.Errorf("capacity %d, rooms %d and %d", next.Capacity(), next.RoomOf("untold"), next.RoomOf("n3"))
	}
	fixed := sure(t)(roleMap(t, 3, 2, "n1 n2 n3 w1").WithSetting("max-bytes", "10MiB"))
	if fixed.MaxMemory() != 20<<20 {
		t.Errorf("maxmemory is %d, want that of two groups", fixed.MaxMemory())
	}
	sure(t)(fixed.WithSetting("max-bytes", "auto"))
}
