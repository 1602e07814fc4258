package caller

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

// inZones returns the map with n1 in zone a, n2 in b and n3 in c. n1 and n2 have the voters of the group, and n3 has a reader.
func inZones(m placement.Map) placement.Map {
	m.Nodes, m.Groups = slices.Clone(m.Nodes), slices.Clone(m.Groups)
	for i := range 3 {
		m.Nodes[i].Zone = string(rune('a' + i))
	}
	m.Groups[0].Replicas, m.Groups[0].Readers = m.Groups[0].Replicas[:2], m.Groups[0].Replicas[2:]
	return m
}

// TestReadsStayInTheZone while a replica there answers. Whatever needs the leader goes to the leader, and never to a reader.
func TestReadsStayInTheZone(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.cluster = inZones(s.cluster)
		c := s.caller(t, Config{Zone: "c"})
		asked := func(level op.Level) (nodes []string) {
			t.Helper()
			s.asked = nil
			for range 10 {
				if err := read(t.Context(), c, level); err != nil {
					t.Fatal(err)
				}
				synctest.Wait() // connections that the reads found missing
			}
			nodes = s.trail()
			slices.Sort(nodes)
			return slices.Compact(nodes)
		}
		asked(op.Local) // it connects
		near := []op.Level{op.Local, op.Session, op.Bounded, op.Fresh}
		for _, level := range near {
			if got := asked(level); !slices.Equal(got, []string{"n3"}) {
				t.Errorf("reads at level %v went to %v, want the reader in the zone", level, got)
			}
		}
		s.crash("n3")
		synctest.Wait()
		for _, level := range near {
			if got := asked(level); slices.Contains(got, "n3") || level == op.Fresh && !slices.Equal(got, []string{"n1"}) {
				t.Errorf("with n3 down, reads at level %v went to %v", level, got)
			}
		}
		s.set(s.down, "n3", false)
		s.follow(busy, wrongNode(""), busy, busy, done)
		s.asked = nil
		if err := set(t.Context(), c); err != nil || slices.Contains(s.trail(), "n3") {
			t.Errorf("a write went to %v, %v", s.trail(), err)
		}
		if got := asked(op.Linearizable); !slices.Equal(got, []string{"n1"}) && !slices.Equal(got, []string{"n2"}) {
			t.Errorf("linearizable reads went to %v, want the leader", got)
		}
	})
}

// neighbours is a node in zone c, without a replica.
type neighbours struct {
	script
	asked []string
}

func (h *neighbours) Map() placement.Map {
	m := inZones(threeNodes())
	m.Nodes = append(m.Nodes, placement.Node{ID: "n4", Incarnation: "n4", Zone: "c"})
	return m
}

func (h *neighbours) Forward(_ context.Context, node string, _ op.Request) op.Result {
	h.asked = append(h.asked, node)
	return op.Result{Index: 1}
}

// TestANodeReadsInItsOwnZone for clients that have chosen it, if it has no replica itself.
func TestANodeReadsInItsOwnZone(t *testing.T) {
	t.Parallel()
	h := new(neighbours)
	c := within(t, h, time.Minute)
	for range 10 {
		if res := c.Do(t.Context(), op.Get{Key: []byte("k")}, Options{}); res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	if got := slices.Compact(slices.Clone(h.asked)); !slices.Equal(got, []string{"n3"}) {
		t.Errorf("reads went to %v, want the reader in the zone", got)
	}
}

func TestNoCallGoesToAColdReplica(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newStage(t)
		s.cluster = inZones(s.cluster)
		s.cluster.Nodes[2].Witness = true
		g := &s.cluster.Groups[0]
		g.Replicas = g.Members()
		g.Readers = nil
		g.Cold = []string{"n3"}
		c := s.caller(t, Config{Zone: "c"})
		s.asked = nil
		for _, level := range slices.Repeat([]op.Level{op.Local, op.Session, op.Fresh, op.Linearizable}, 5) {
			if err := read(t.Context(), c, level); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		if asked := s.trail(); slices.Contains(asked, "n3") {
			t.Errorf("reads went to %v, want none at the witness in the zone", asked)
		}
		if open := c.newest().open; len(open) != 2 {
			t.Errorf("hot keys are spread over %d nodes, want the two data nodes", len(open))
		}
	})
}
