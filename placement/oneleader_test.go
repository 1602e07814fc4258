package placement

import (
	"fmt"
	"testing"
)

func TestOneNodeLeadsOnlyIfAllHoldEverything(t *testing.T) {
	for count, want := range map[int]int{1: 1, 2: 1, 3: 1, 4: 4} {
		var nodes []Node
		for i := range count {
			nodes = append(nodes, Node{ID: fmt.Sprint("n", i), Incarnation: fmt.Sprint(i), Peer: fmt.Sprint("host:", 1+i)})
		}
		m, err := New("c", nodes, 4, 3, Settings{})
		if err != nil {
			t.Fatal(err)
		}
		m = m.WithOneLeader()
		orders := map[string]bool{}
		for _, g := range m.Groups {
			orders[fmt.Sprint(g.Replicas)] = true
		}
		if err := m.Check(); err != nil || len(orders) != want {
			t.Errorf("%d nodes: the orders of preference are %v, %v; want %d", count, orders, err, want)
		}
	}
}
