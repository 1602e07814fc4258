package placement

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/op"
)

// sizedMap returns a cluster with automatic limits, whose nodes have so many MiB of room.
func sizedMap(t rapid.TB, groups int, rooms ...int64) Map {
	var nodes []Node
	for i, room := range rooms {
		nodes = append(nodes, Node{ID: fmt.Sprint("n", i+1), Room: room << 20})
	}
	m, err := New("c", nodes, groups, 3, Settings{Automatic: true})
	if err != nil {
		t.Fatal(err)
	}
	m.FeatureLevel = op.Routine
	return m.WithLimits()
}

// filled reports that all groups are so many percent full.
func filled(m Map, percent int64) Report {
	r := Report{Logical: map[uint64]int64{}}
	slots, largest := m.memoryShares()
	for id, n := range slots {
		r.Logical[id] = m.Settings.MaxBytes * n / largest * percent / 100
	}
	return r
}

// inMemory returns the most bytes that a node holds of groups with these sizes.
func inMemory(m Map, node string, sizes map[uint64]int64) (bytes int64) {
	for _, g := range m.Groups {
		if _, member := g.Member(node); member && !slices.Contains(g.Cold, node) {
			bytes += sizes[g.ID]
		}
		dormant := g.Dividing() && slices.Contains(g.Change.Child.Dormant, node)
		if m.FeatureLevel >= op.Compact && g.Change.adds(node) && g.Change.loads(node) && !dormant {
			bytes += sizes[g.ID]
		}
	}
	if m.FeatureLevel < op.Compact && bytes > 0 {
		bytes += m.Settings.MaxBytes
	}
	return bytes
}

// atDormantLevel returns the map after an upgrade.
func atDormantLevel(m Map) Map {
	m.FeatureLevel = op.Compact
	return m.WithLimits()
}

// grown adds a node to a cache that is always full, and makes all changes. No step may cost capacity, or overfill a node.
func grown(t rapid.TB, m Map, room int64) Map {
	return changed(t, m, func(m Map) (Map, error) {
		return m.WithJoined(Node{ID: fmt.Sprint("n", len(m.Nodes)+1), Room: room << 20})
	})
}

// changed is grown for any change.
func changed(t rapid.TB, m Map, change func(Map) (Map, error)) Map {
	step := func(next Map, err error) {
		if next = next.WithLimits(); err != nil || next.Capacity() < m.Capacity()-Slots { // rounding costs a byte per group
			t.Fatalf("the capacity goes from %d to %d: %v", m.Capacity(), next.Capacity(), err)
		}
		m = next
		if err := m.checkRoles(); err != nil {
			t.Fatal(err)
		}
		full := filled(m, 100).Logical
		for _, n := range m.Nodes {
			if bytes := inMemory(m, n.ID, full); n.Room > 0 && bytes > n.Room {
				t.Fatalf("%s may get %d bytes, and has room for %d", n.ID, bytes, n.Room)
			}
		}
	}
	step(change(m))
	for range 1000 {
		next := NewPlanner(m, filled(m, 100)).Next()
		for _, p := range next {
			step(m.WithChange(p.Group, p.Change))
		}
		epoch := m.Epoch
		for _, g := range m.Groups {
			if g.Change != nil && m.Epoch == epoch {
				step(m.WithoutChange(g.ID, g.Change.ID, true), nil)
			}
		}
		if m.Epoch == epoch && len(next) == 0 {
			return m
		}
	}
	t.Fatal("the changes do not end")
	return m
}

func TestEachNodeThatJoinsAddsRoom(t *testing.T) {
	t.Parallel()
	redis, _ := sizedMap(t, 1, 0, 0, 0).WithSetting("maxmemory", "1000MiB")
	for name, c := range map[string]struct {
		m     Map
		joins []int64
	}{
		"equal":            {sizedMap(t, 4, 1000, 1000, 1000), []int64{1000, 1000, 1000, 1000, 1000, 1000, 1000, 1000, 1000}},
		"one group":        {sizedMap(t, 1, 1000, 1000, 1000), []int64{1000, 1000, 1000, 1000}},
		"smaller":          {sizedMap(t, 4, 1000, 1000, 1000), []int64{500, 250, 500}},
		"larger":           {sizedMap(t, 4, 1000, 1000, 1000), []int64{4000, 4000, 2000}},
		"without --memory": {sizedMap(t, 4, 1000, 1000, 1000), []int64{0, 0}},
		"maxmemory":        {redis.WithLimits(), []int64{0, 0, 0}},
	} {
		for _, m := range []Map{c.m, atDormantLevel(c.m)} {
			for _, room := range c.joins {
				before := m.Capacity()
				m = grown(t, m, room)
				t.Logf("%s, level %d: %d nodes, %d groups, from %d to %d MiB", name, m.FeatureLevel, len(m.Nodes), len(m.Groups), before>>20, m.Capacity()>>20)
				if m.Capacity() < before+before/50 {
					t.Errorf("%s, level %d: node %d adds no room", name, m.FeatureLevel, len(m.Nodes))
				}
			}
		}
	}
}

func TestGrowthNeverEvictsOrOverfills(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		room := rapid.Int64Range(200, 4000)
		m := sizedMap(t, rapid.IntRange(1, 7).Draw(t, "groups"), rapid.SliceOfN(room, 3, 5).Draw(t, "rooms")...)
		if rapid.Bool().Draw(t, "upgraded") {
			before := m.Capacity()
			m = atDormantLevel(m)
			if m.Capacity() < before {
				t.Fatalf("the upgrade lowers the capacity from %d to %d", before, m.Capacity())
			}
		}
		if m.FeatureLevel == op.Compact && rapid.Bool().Draw(t, "roles") {
			m.FeatureLevel = op.ColdReplicas
			m = changed(t, m, func(m Map) (Map, error) { return m.WithSetting(MemoryCopiesSetting, "2") })
			if rapid.Bool().Draw(t, "witness") {
				m = changed(t, m, func(m Map) (Map, error) { return m.WithJoined(Node{ID: "w", Witness: true}) })
			}
		}
		grown(t, m, room.Draw(t, "room"))
	})
}

func TestNodesGoOnlyIfTheRecordsStillFit(t *testing.T) {
	t.Parallel()
	m := sizedMap(t, 4, 1000, 1000, 1000, 1000)
	if _, err := NewPlanner(m, filled(m, 79)).Vacate("n4", Leaving); err != nil {
		t.Errorf("with room: %v", err)
	}
	full := filled(m, 81)
	if _, err := NewPlanner(m, full).Vacate("n4", Leaving); err == nil || !strings.Contains(err.Error(), "set max-bytes to 200MiB") {
		t.Errorf("without room: %v", err)
	}
	full.Silent = map[string]bool{"n4": true}
	if NewPlanner(m, full).CheckSilent("n4") == nil || len(NewPlanner(m, full).Next()) > 0 {
		t.Error("a silent node is replaced, although that evicts")
	}
	lost, _ := m.WithState("n4", Lost)
	if !NewPlanner(lost, full).LacksRoom() || NewPlanner(lost, filled(m, 50)).LacksRoom() || NewPlanner(m, full).LacksRoom() {
		t.Error("LacksRoom must hold only for the full cluster that has lost a node")
	}
	if replaced := grown(t, lost, 1000); len(replaced.Lost()) > 0 || len(replaced.Groups) != 4 {
		t.Errorf("after a replacement: lost %v, %d groups", replaced.Lost(), len(replaced.Groups))
	}
}

func TestLimitsAreAutomaticUntilSetByHand(t *testing.T) {
	t.Parallel()
	m := sizedMap(t, 4, 1000, 1000, 1000)
	for _, c := range []struct {
		name, value, shown string
		perNode            int64
	}{
		{"max-bytes", "10MiB", "10MiB", 40 << 20},
		{"maxmemory", "0", "10MiB", 40 << 20},
		{"max-bytes", "auto", "auto", 800 << 20},
		{"max-bytes", "200MiB", "200MiB", 800 << 20},
		{"maxmemory", "100000001", "auto", 100000001},
		{"maxmemory", "1PiB", "auto", 800 << 20},
	} {
		next, err := m.WithSetting(c.name, c.value)
		m = next.WithLimits()
		if shown := m.Settings.List()[0].Value; err != nil || shown != c.shown || m.MaxMemory() != c.perNode {
			t.Errorf("%+v: max-bytes %s, %d bytes per node, %v", c, shown, m.MaxMemory(), err)
		}
	}
	m, _ = sizedMap(t, 4, 1000, 0, 1000).WithSetting("max-bytes", "1GiB")
	for level, want := range map[uint64]string{op.MemoryRules: "restart n2 with --memory", op.MemoryRules - 1: "cluster upgrade"} {
		m.FeatureLevel = level
		if _, err := m.WithSetting("max-bytes", "auto"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("auto at level %d: %v, want %q", level, err, want)
		}
	}
}

func TestAChildIsDormantOnFullNodes(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rooms   []int64
		percent int64
		want    string
	}{
		"room everywhere":     {[]int64{1000, 1000, 1000}, 40, "3 replicas, dormant []"},
		"room on one of them": {[]int64{1000, 2000, 1000}, 100, "3 replicas, dormant [n1 n3]"},
		"no room":             {[]int64{1000, 1000, 1000}, 50, "no node has room for a copy of its 500.0 MiB"},
	} {
		m, _ := atDormantLevel(sizedMap(t, 1, c.rooms...)).WithGroups(2)
		report := filled(m, c.percent)
		got := fmt.Sprint(NewPlanner(m, report).WaitingSplits())
		for _, p := range NewPlanner(m, report).Next() {
			got = fmt.Sprintf("%d replicas, dormant %v", len(p.Change.Child.Replicas), slices.Sorted(slices.Values(p.Change.Child.Dormant)))
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// TestRolesNeverEvict takes the events of the random walk to a cluster with automatic limits. Each plan ends, and all records still fit.
func TestRolesNeverEvict(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := &walk{T: t, zones: rapid.SampledFrom([][]string{{""}, {"a", "b"}, {"a", "b", "c"}}).Draw(t, "zones")}
		w.machines = rapid.IntRange(0, 4).Draw(t, "machines")
		var nodes []Node
		for i, room := range rapid.SliceOfN(rapid.Int64Range(500, 1500), 3, 6).Draw(t, "rooms") {
			nodes = append(nodes, w.node(i))
			nodes[i].Room = room << 20
		}
		replicas := rapid.SampledFrom([]int{3, 5}).Draw(t, "replicas")
		w.Map = sure(t)(New("c", nodes, rapid.IntRange(1, 6).Draw(t, "groups"), replicas, Settings{Automatic: true, MemoryCopies: replicas/2 + 1}))
		w.FeatureLevel = rapid.SampledFrom([]uint64{w.FeatureLevel, op.NewestFeatures}).Draw(t, "level")
		w.Report = filled(w.Map, rapid.Int64Range(20, 100).Draw(t, "percent"))
		w.Silent, w.Absent, w.Standalone = map[string]bool{}, map[string]bool{}, rapid.Bool().Draw(t, "standalone")
		for range 4 {
			w.roleEvent()
			state := rapid.SampledFrom([]NodeState{Member, Leaving, Lost}).Draw(t, "state")
			w.Map, _ = w.WithState(rapid.SampledFrom(w.Nodes).Draw(t, "node").ID, state) // refused for a lost one
			w.settleWithoutEvictions()
			clear(w.Silent)
		}
	})
}

func (w *walk) settleWithoutEvictions() {
	w.Map = w.WithLimits()
	for range 200 {
		next := NewPlanner(w.Map, w.Report).Next()
		if len(next) == 0 {
			return
		}
		for _, p := range next {
			w.Logf("%v", p.Summary())
			before := w.limits()
			w.Map = sure(w.T)(w.WithChange(p.Group, p.Change))
			for group, limit := range w.limits() {
				if rounding := limit / 500; limit+rounding < min(before[group], w.Logical[group]) {
					w.Fatalf("group %d has %d bytes, and its limit falls to %d", group, w.Logical[group], limit)
				}
			}
		}
		for w.end(0, true) {
			w.Map = w.WithLimits()
		}
	}
	w.Fatal("the changes do not end")
}
