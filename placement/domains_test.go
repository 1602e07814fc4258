package placement

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// onMachines returns a full cache whose nodes name these machines after it has formed.
func onMachines(t *testing.T, groups int, machines string) Map {
	var rooms []int64
	for range machines {
		rooms = append(rooms, 1000)
	}
	m := sizedMap(t, groups, rooms...)
	m.FeatureLevel = op.NewestFeatures
	for i, machine := range machines {
		m.Nodes[i].Machine = string(machine)
	}
	return m.WithLimits()
}

func grownOn(t *testing.T, m Map, machine rune) Map {
	return changed(t, m, func(m Map) (Map, error) {
		return m.WithJoined(Node{ID: fmt.Sprint("n", len(m.Nodes)+1), Machine: string(machine), Room: 1000 << 20})
	})
}

func sharingGroups(m Map) (groups []uint64) {
	for _, g := range m.Groups {
		machines := map[string]bool{}
		for _, r := range g.Replicas {
			n, _ := m.Node(r.Node)
			machines[n.Machine] = true
		}
		if len(machines) < len(g.Replicas) {
			groups = append(groups, g.ID)
		}
	}
	return groups
}

func TestAFullCacheGrowsToTwelveNodesOverItsMachines(t *testing.T) {
	t.Parallel()
	for _, added := range []string{"abcabcabc", "dabcdabcd"} {
		m := onMachines(t, 1, "abc")
		first := m.Capacity()
		for _, machine := range added {
			m = grownOn(t, m, machine)
			if len(sharingGroups(m)) > 0 {
				t.Fatalf("%s, %d nodes: groups %v have two replicas on a machine", added, len(m.Nodes), sharingGroups(m))
			}
		}
		if m.Capacity() < first*7/2 {
			t.Errorf("%s: four times the nodes raise the capacity from %d to %d", added, first, m.Capacity())
		}
	}
}

func TestOneMoreNodeSeparatesTheReplicasOfAFullCache(t *testing.T) {
	t.Parallel()
	for _, machines := range []string{"aab", "aabbc", "abcab"} {
		for _, added := range "cd" {
			for _, groups := range []int{4, 5} {
				m := grownOn(t, onMachines(t, groups, machines), added)
				if len(sharingGroups(m)) > 0 {
					t.Errorf("%s and %c, %d groups: %v have two replicas on a machine", machines, added, groups, sharingGroups(m))
				}
			}
		}
	}
}

func TestALowerLimitSeparatesReplicasThatLackRoom(t *testing.T) {
	t.Parallel()
	for _, m := range []Map{onMachines(t, 10, "aabbc"), grownOn(t, onMachines(t, 10, "aaabc"), 'd')} {
		_, m = NewPlanner(m, filled(m, 10)).Foresee()
		if len(sharingGroups(m)) == 0 {
			t.Fatalf("%d nodes: all replicas are apart, although that costs room", len(m.Nodes))
		}
		m = sure(t)(m.WithSetting("max-bytes", "90MiB"))
		_, m = NewPlanner(m, filled(m, 100)).Foresee()
		if len(sharingGroups(m)) > 0 {
			t.Errorf("%d nodes: groups %v have two replicas on a machine", len(m.Nodes), sharingGroups(m))
		}
	}
}
