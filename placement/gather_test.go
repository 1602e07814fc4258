package placement

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
)

var randomChanges = flag.Int("changes", 20, "let `N` nodes join, leave or die in TestCopysetsOutlastRandomChanges")

// shape describes a cluster whose nodes are alike.
type shape struct {
	nodes, groups, replicas, zones, memoryCopies, witnesses int
	fixed                                                   bool // its limits
}

func (s shape) node(i int) Node {
	n := Node{ID: fmt.Sprintf("n%04d", i), Incarnation: "1", Room: 8 << 30}
	if s.zones > 0 {
		n.Zone = string(rune('a' + i%s.zones))
	}
	return n
}

func (s shape) form(t *testing.T) Map {
	var nodes []Node
	for i := range s.nodes + s.witnesses {
		nodes = append(nodes, s.node(i))
		nodes[i].Witness = i >= s.nodes
	}
	m := sure(t)(New("c", nodes, s.groups, s.replicas, Settings{Automatic: !s.fixed, MemoryCopies: s.memoryCopies}))
	m.FeatureLevel = op.NewestFeatures
	return m.WithLimits()
}

// scattered returns an even cluster of an earlier release.
func (s shape) scattered(t *testing.T) Map {
	m := s.form(t)
	m.FeatureLevel = compat.Oldest
	random := rand.New(rand.NewPCG(1, 1))
	for range 100 * s.groups {
		a := &m.Groups[random.IntN(s.groups)]
		b := &m.Groups[random.IntN(s.groups)]
		place := random.IntN(s.replicas)
		first, _ := m.Node(a.Replicas[place].Node)
		other := slices.IndexFunc(b.Replicas, func(r Replica) bool {
			n, _ := m.Node(r.Node)
			return n.Zone == first.Zone && b.IsCold(n.ID) == a.IsCold(first.ID) && a.on(n.ID) < 0 && b.on(first.ID) < 0
		})
		if other < 0 {
			continue
		}
		if a.IsCold(first.ID) {
			a.Cold = []string{b.Replicas[other].Node}
			b.Cold = []string{first.ID}
		}
		a.Replicas[place], b.Replicas[other] = b.Replicas[other], a.Replicas[place]
	}
	return m
}

// sharingPairs does not rely on the planner's own count.
func sharingPairs(m Map) int {
	pairs := map[[2]string]bool{}
	for _, g := range m.Groups {
		for i, a := range g.Replicas {
			for _, b := range g.Replicas[:i] {
				pairs[[2]string{min(a.Node, b.Node), max(a.Node, b.Node)}] = true
			}
		}
	}
	return len(pairs)
}

func TestAFirstMapHasFewCopysets(t *testing.T) {
	t.Parallel()
	for s, want := range map[shape]int{
		{nodes: 6, groups: 6, replicas: 3}:                                 6,
		{nodes: 12, groups: 36, replicas: 3}:                               12,
		{nodes: 12, groups: 36, replicas: 3, zones: 3}:                     12,
		{nodes: 12, groups: 36, replicas: 3, zones: 3, memoryCopies: 2}:    12,
		{nodes: 13, groups: 39, replicas: 3}:                               9 + 6,
		{nodes: 14, groups: 42, replicas: 3}:                               9 + 10,
		{nodes: 50, groups: 150, replicas: 3}:                              45 + 10,
		{nodes: 50, groups: 150, replicas: 5}:                              100,
		{nodes: 8, witnesses: 4, groups: 32, replicas: 3, memoryCopies: 2}: 12,
	} {
		m := s.form(t)
		moves := withoutSplits(NewPlanner(m, Report{}).Next())
		if sharingPairs(m) != want || len(moves) > 0 {
			t.Errorf("%+v: %d pairs share a group, want %d; %d replicas must move", s, sharingPairs(m), want, len(moves))
		}
	}
}

func TestGrowthEndsInCopysets(t *testing.T) {
	t.Parallel()
	for _, zones := range []int{0, 3} {
		for _, fixed := range []bool{false, true} {
			for _, atOnce := range []int{1, 9} {
				s := shape{nodes: 3, groups: 36, replicas: 3, zones: zones, fixed: fixed}
				m := s.form(t)
				for joined := 1; joined <= 9; joined++ {
					m = sure(t)(m.WithJoined(s.node(2 + joined))).WithLimits()
					if joined%atOnce == 0 {
						_, m = NewPlanner(m, Report{}).Foresee()
					}
				}
				if sharingPairs(m) > 18 {
					t.Errorf("%+v, %d at once: %d pairs share a group", s, atOnce, sharingPairs(m))
				}
			}
		}
	}
}

// The moves end one by one, in any order.
func TestAScatteredClusterGathersWithoutALowerLimit(t *testing.T) {
	t.Parallel()
	for s, most := range map[shape]int{
		{nodes: 6, groups: 6, replicas: 3}:                              6,
		{nodes: 12, groups: 36, replicas: 3}:                            18,
		{nodes: 12, groups: 36, replicas: 3, zones: 3}:                  18,
		{nodes: 12, groups: 36, replicas: 3, zones: 3, memoryCopies: 2}: 18,
		{nodes: 12, groups: 36, replicas: 3, fixed: true}:               18,
		{nodes: 15, groups: 45, replicas: 5}:                            45,
		{nodes: 50, groups: 150, replicas: 3}:                           122,
	} {
		m := s.scattered(t)
		report := filled(m, 50)
		if len(NewPlanner(m, report).Next()) > 0 {
			t.Errorf("%+v: replicas move before the upgrade", s)
		}
		m = sure(t)(m.WithFeatures(op.NewestFeatures))
		before := sharingPairs(m)
		limit := m.Settings.MaxBytes
		moves := 0
		m = carryOut(t, m, report, func(m Map) {
			moves++
			if m.Settings.MaxBytes < limit {
				t.Fatalf("%+v: the limit falls from %d to %d", s, limit, m.Settings.MaxBytes)
			}
			limit = m.Settings.MaxBytes
		})
		t.Logf("%+v: from %d to %d pairs in %d moves", s, before, sharingPairs(m), moves/2)
		if sharingPairs(m) > most {
			t.Errorf("%+v: %d pairs share a group, want at most %d", s, sharingPairs(m), most)
		}
	}
}

// carryOut makes the planner's changes, and calls check when one begins or ends.
func carryOut(t *testing.T, m Map, r Report, check func(Map)) Map {
	random := rand.New(rand.NewPCG(2, 2))
	for range 10_000 {
		for _, p := range NewPlanner(m, r).Next() {
			m = sure(t)(m.WithChange(p.Group, p.Change)).WithLimits()
			check(m)
		}
		changing := slices.DeleteFunc(slices.Clone(m.Groups), func(g Group) bool { return g.Change == nil })
		if len(changing) == 0 {
			return m
		}
		g := changing[random.IntN(len(changing))]
		m = m.WithoutChange(g.ID, g.Change.ID, true).WithLimits()
		check(m)
	}
	t.Fatal("the changes do not end")
	return m
}

func TestGatheringWaitsForRoomAndAllNodes(t *testing.T) {
	t.Parallel()
	m := sure(t)(shape{nodes: 12, groups: 36, replicas: 3}.scattered(t).WithFeatures(op.NewestFeatures))
	silent := filled(m, 50)
	silent.Silent = map[string]bool{"n0003": true}
	for name, c := range map[string]struct {
		planner Planner
		moves   bool
		note    string
	}{
		"half full":      {NewPlanner(m, filled(m, 50)), true, ""},
		"full":           {NewPlanner(m, filled(m, 100)), false, "no room to exchange replicas"},
		"a silent node":  {NewPlanner(m, silent), false, ""},
		"balance is off": {NewPlanner(sure(t)(m.WithSetting("balance", "off")), filled(m, 100)), false, ""},
	} {
		next := c.planner.Next()
		note := strings.Join(c.planner.WaitingCopysets(), "")
		if len(next) > 0 != c.moves || !strings.Contains(note, c.note) || c.note == "" && note != "" {
			t.Errorf("%s: %d moves, and the note %q", name, len(next), note)
		}
	}
}

func TestBothPeersOfALostNodeSendAtOnce(t *testing.T) {
	t.Parallel()
	m := sure(t)(shape{nodes: 12, groups: 36, replicas: 3}.form(t).WithState("n0000", Lost))
	var senders []string
	for _, p := range NewPlanner(m, filled(m, 50)).Next() {
		g, _ := m.Group(p.Group)
		leader := slices.IndexFunc(g.Replicas, func(r Replica) bool { return r.Node != "n0000" })
		senders = append(senders, g.Replicas[leader].Node)
	}
	slices.Sort(senders)
	if !slices.Equal(senders, []string{"n0001", "n0002"}) {
		t.Errorf("%v send", senders)
	}
}

func TestCopysetsOutlastRandomChanges(t *testing.T) {
	t.Parallel()
	for _, s := range []shape{
		{nodes: 50, groups: 150, replicas: 3},
		{nodes: 50, groups: 150, replicas: 3, zones: 3},
		{nodes: 50, groups: 150, replicas: 3, zones: 3, fixed: true},
	} {
		t.Run(fmt.Sprintf("%d zones, fixed limits %v", s.zones, s.fixed), func(t *testing.T) {
			t.Parallel()
			changeRandomly(t, s)
		})
	}
}

// changeRandomly keeps the number of nodes within two of the first one. The groups are half full.
func changeRandomly(t *testing.T, s shape) {
	m := s.form(t)
	random := rand.New(rand.NewPCG(3, 3))
	var gone []int
	worst := 0
	for change := range *randomChanges {
		report := filled(m, 50)
		if len(gone) == 2 || len(gone) == 1 && random.IntN(2) == 0 {
			m = sure(t)(m.WithJoined(s.node(gone[0])))
			gone = gone[1:]
		} else {
			i := random.IntN(s.nodes)
			for slices.Contains(gone, i) {
				i = random.IntN(s.nodes)
			}
			gone = append(gone, i)
			m = sure(t)(m.WithState(s.node(i).ID, []NodeState{Leaving, Lost}[random.IntN(2)]))
		}
		_, m = NewPlanner(m.WithLimits(), report).Foresee()
		m.Nodes = slices.DeleteFunc(slices.Clone(m.Nodes), func(n Node) bool { return n.State != Member })
		if err := m.checkGroups(); err != nil {
			t.Fatal(err)
		}
		worst = max(worst, sharingPairs(m))
		if all := len(m.Nodes) * (len(m.Nodes) - 1) / 2; 10*sharingPairs(m) >= all {
			t.Errorf("after %d changes, %d of %d pairs share a group", change+1, sharingPairs(m), all)
		}
	}
	t.Logf("up to %d pairs share a group; at the end %d, with %d groups and a capacity of %d MiB", worst, sharingPairs(m), len(m.Groups), m.Capacity()>>20)
}
