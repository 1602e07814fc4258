package placement

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// groupsLed returns the fewest and the most groups that prefer one node.
func groupsLed(m Map) (fewest, most int) {
	led := make([]int, len(m.Nodes))
	for _, g := range m.Groups {
		node, _ := m.Nodes.find(g.Replicas[0].Node)
		led[node]++
	}
	return slices.Min(led), slices.Max(led)
}

func TestFirstMapRespectsZones(t *testing.T) {
	for _, sizes := range [][]int{{2, 2, 2}, {4, 4, 4}, {17, 17, 16}, {3, 3, 3, 3}, {2, 2, 2, 2, 2}, {3, 3}, {3, 2, 2}} {
		var nodes []Node
		for zone, size := range sizes {
			for i := range size {
				nodes = append(nodes, Node{ID: fmt.Sprintf("z%dn%d", zone, i), Zone: fmt.Sprint("z", zone)})
			}
		}
		for _, groups := range []int{4, len(nodes), 3 * len(nodes)} {
			m, err := New("c", nodes, groups, 3, Settings{})
			if err != nil {
				t.Fatal(err)
			}
			for _, g := range m.Groups {
				zones := map[string]bool{}
				for _, r := range g.Replicas {
					zones[r.Node[:2]] = true
				}
				if len(zones) != min(len(sizes), 3) {
					t.Fatalf("zones of %v: group %d is on %v", sizes, g.ID, g.Replicas)
				}
			}
			fewest, most := groupsLed(m)
			if moves := withoutSplits(NewPlanner(m, Report{}).Next()); most > fewest+1 || len(moves) > 0 {
				t.Errorf("zones of %v, %d groups: nodes lead %d to %d, and %d replicas must move", sizes, groups, fewest, most, len(moves))
			}
		}
	}
}

func TestEachNodeCanLeadAfterGrowth(t *testing.T) {
	for _, room := range []int64{0, 1000} {
		for _, groups := range []int{1, 4} {
			for _, atOnce := range []int{1, 9} {
				m := atDormantLevel(sizedMap(t, groups, room, room, room)).WithOneLeader()
				for joined := 1; joined <= 9; joined++ {
					m, _ = m.WithJoined(Node{ID: fmt.Sprint("n", 3+joined), Room: room << 20})
					if joined%atOnce == 0 {
						_, m = NewPlanner(m, Report{ClusterPort: true}).Foresee()
					}
				}
				led := m.spreadLeaders()
				if fewest, most := slices.Min(led), slices.Max(led); fewest == 0 || most > fewest+1 {
					t.Errorf("%d MiB, %d groups, %d nodes at once: nodes lead %d to %d groups", room, groups, atOnce, fewest, most)
				}
			}
		}
	}
}

func TestGroupsOnDifferentNodesSplitTogether(t *testing.T) {
	for _, room := range []int64{0, 1000} {
		m := atDormantLevel(sizedMap(t, 4, slices.Repeat([]int64{room}, 12)...))
		m, _ = m.WithGroups(8)
		next := NewPlanner(m, Report{}).Next()
		if len(next) != 4 {
			t.Fatalf("%d MiB: %d splits begin, want 4", room, len(next))
		}
		m, _ = m.WithChange(next[0].Group, next[0].Change)
		m = m.WithChild(next[0].Group, m.Epoch, true, 7).WithLimits()
		if next := NewPlanner(m, Report{Dormant: map[uint64]bool{5: true}}).Next(); len(next) != 3 {
			t.Errorf("%d MiB: %d splits begin beside an unsettled one, want 3", room, len(next))
		}
	}
}

func TestNodeHoldsOneUnsettledSplit(t *testing.T) {
	m := atDormantLevel(sizedMap(t, 8, 1000, 1000, 1000, 1000, 1000)) // any two groups share a node
	m, _ = m.WithGroups(16)
	next := NewPlanner(m, Report{}).Next()
	if len(next) != 1 {
		t.Fatalf("%d splits begin, want 1", len(next))
	}
	m, _ = m.WithChange(next[0].Group, next[0].Change)
	m = m.WithChild(next[0].Group, m.Epoch, true, 7).WithLimits()
	if next := NewPlanner(m, Report{}).Next(); len(next) > 0 {
		t.Errorf("before the halves have divided their limits: %+v", next)
	}
}

// withoutSplits drops the splits for nodes that have no replica.
func withoutSplits(moves []Proposal) []Proposal {
	return slices.DeleteFunc(moves, func(m Proposal) bool { return m.Change.Child != nil })
}

// sharingMap returns a first map whose copysets have one leader each.
func sharingMap(t *testing.T, nodes, groups int) Map {
	t.Helper()
	m, err := sizedMap(t, groups, make([]int64, nodes)...).WithFeatures(op.NewestFeatures)
	if err != nil {
		t.Fatal(err)
	}
	return m.WithLeaders(m.SharedLeaders())
}

func TestEachCopysetGetsOneLeader(t *testing.T) {
	for nodes := 4; nodes <= 20; nodes++ {
		for _, groups := range []int{4, nodes, 3 * nodes} {
			m := sharingMap(t, nodes, groups)
			largest := 0
			for _, s := range m.leaderSets() {
				largest = max(largest, len(s.groups))
				if slices.ContainsFunc(s.groups, func(g Group) bool { return g.Replicas[0].Node != s.leader }) {
					t.Errorf("%d nodes, %d groups: a set has several leaders: %v", nodes, groups, s.groups)
				}
			}
			if _, most := groupsLed(m); most >= 2*largest && most > groups/nodes+1 {
				t.Errorf("%d nodes, %d groups: a node leads %d, and the largest set has %d", nodes, groups, most, largest)
			}
			if again := m.SharedLeaders(); len(again) > 0 {
				t.Errorf("%d nodes, %d groups: leaders move again: %v", nodes, groups, again)
			}
		}
	}
}

func TestLeadersStayIfAllNodesHoldEverything(t *testing.T) {
	if fewest, most := groupsLed(sharingMap(t, 3, 6)); fewest != 2 || most != 2 {
		t.Errorf("nodes lead %d to %d groups, want 2", fewest, most)
	}
}

func TestBothOtherMembersSendTheReplicasOfALostNode(t *testing.T) {
	for place := range 3 {
		m := sharingMap(t, 6, 12)
		set := m.Groups[0].Warm()
		report := Report{Silent: map[string]bool{set[place]: true}}
		if senders := NewPlanner(m, report).Senders(); len(senders) > 0 {
			t.Errorf("leaders move for a node that may return: %v", senders)
		}
		m, _ = m.WithState(set[place], Lost)
		m = m.WithLeaders(NewPlanner(m, report).Senders())
		var senders []string
		for _, p := range NewPlanner(m, report).Next() {
			g, _ := m.Group(p.Group)
			senders = append(senders, slices.DeleteFunc(g.Warm(), func(node string) bool { return node == set[place] })[0])
		}
		slices.Sort(senders)
		if want := slices.Sorted(slices.Values(slices.Delete(set, place, place+1))); !slices.Equal(senders, want) {
			t.Errorf("the node at place %d is copied from %v, want %v", place, senders, want)
		}
	}
}
