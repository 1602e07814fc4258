package placement_test

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/placement"
)

func TestNewDealsSlotsEvenly(t *testing.T) {
	t.Parallel()
	for _, groups := range []int{1, 2, 3, 4, 5, 7, 16, 63, 64, 100, 255, 1000, 1023, 1024} {
		m := newMap(t, 3, groups, 3)
		if least, most := shares(m); most-least > 1 {
			t.Errorf("%d groups own between %d and %d slots each, want a difference of at most 1", groups, least, most)
		}
	}
}

// shares returns how many slots the smallest and the largest group have.
func shares(m placement.Map) (least, most int) {
	held := held(m)
	least = placement.Slots
	for _, g := range m.Groups {
		least, most = min(least, held[g.ID]), max(most, held[g.ID])
	}
	return least, most
}

func held(m placement.Map) map[uint64]int {
	n := make(map[uint64]int)
	for _, owner := range m.Slots {
		n[owner]++
	}
	return n
}

// TestDividedGroupsKeepTheirSlots: whatever is divided, a slot stays where it is or goes to a child of its group, no group has
// more than some twice as much as another, and nothing is planned twice.
func TestDividedGroupsKeepTheirSlots(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		nodes, groups := rapid.IntRange(1, 9).Draw(t, "nodes"), rapid.IntRange(1, 12).Draw(t, "groups")
		m, err := placement.New("c1", testNodes(nodes), groups, 3, placement.Settings{})
		for range 2 {
			if err != nil {
				t.Fatal(err)
			}
			groups = max(groups, len(m.Groups)) + rapid.IntRange(0, 5).Draw(t, "more")
			before := m
			if m, err = m.WithGroups(groups); err != nil {
				t.Fatal(err)
			}
			_, m = placement.NewPlanner(m, placement.Report{}).Foresee()
			if err := m.Check(); err != nil || len(m.Groups) < groups {
				t.Fatalf("%d groups, want %d; %v", len(m.Groups), groups, err)
			}
			for slot, owner := range m.Slots {
				if !m.Groups.Descends(owner, before.Slots[slot]) {
					t.Fatalf("slot %d went from group %d to %d", slot, before.Slots[slot], owner)
				}
			}
			if least, most := shares(m); most > 2*least+2 {
				t.Fatalf("groups have %d to %d slots", least, most)
			}
		}
	})
}

func TestAnIndexBelongsToTheGroupThatHadTheSlotThen(t *testing.T) {
	t.Parallel()
	const ahead = 1 << 20 // of a new group's log
	m := placement.Map{Slots: []uint64{1, 2, 3}, Groups: []placement.Group{{ID: 1}, {ID: 2, Parent: 1, Since: 100}, {ID: 3, Parent: 2, Since: ahead + 200}}}
	for _, c := range []struct {
		slot        uint16
		index, want uint64
	}{{0, 500, 1}, {1, 100, 1}, {1, ahead + 300, 2}, {2, 100, 1}, {2, ahead + 200, 2}, {2, 2*ahead + 200, 3}} {
		if got := m.GroupAt(c.slot, c.index); got != c.want {
			t.Errorf("index %d of slot %d is of group %d, want %d", c.index, c.slot, got, c.want)
		}
	}
}
