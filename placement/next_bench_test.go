package placement

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// BenchmarkNext plans for the largest cluster: when nothing is to do, and when half of the nodes have just joined. It does so with
// fixed limits, and with automatic ones and cold replicas.
func BenchmarkNext(b *testing.B) {
	cold := Settings{Automatic: true, MemoryCopies: 2}
	for name, c := range map[string]struct {
		joined   int
		settings Settings
	}{"settled": {}, "grows": {joined: MaxNodes / 2}, "cold/settled": {0, cold}, "cold/grows": {MaxNodes / 2, cold}} {
		b.Run(name, func(b *testing.B) {
			joined := c.joined
			r := Report{Bytes: map[uint64]int64{}, Memory: map[string]int64{}}
			node := func(i int) Node {
				n := Node{ID: fmt.Sprintf("n%03d", i), Incarnation: "1", Zone: string(rune('a' + i%3)), Room: 56 << 30}
				r.Memory[n.ID] = 64 << 30
				return n
			}
			var nodes []Node
			for i := range MaxNodes - joined {
				nodes = append(nodes, node(i))
			}
			m, err := New("c1", nodes, MaxGroups, 3, c.settings)
			if err != nil {
				b.Fatal(err)
			}
			m.FeatureLevel = op.NewestFeatures
			for _, g := range m.Slots {
				r.Bytes[g] += 256 << 20
			}
			_, m = NewPlanner(m.WithLimits(), r).Foresee()
			for i := range joined {
				m, _ = m.WithJoined(node(MaxNodes - joined + i))
			}
			for b.Loop() {
				if next := NewPlanner(m, r).Next(); len(next) > 0 != (joined > 0) {
					b.Fatalf("%d changes", len(next))
				}
			}
		})
	}
}
