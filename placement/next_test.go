package placement

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// walk is a cluster to which anything happens, at any moment of the changes that its planner wants.
type walk struct {
	*rapid.T
	Map
	Report
	zones []string
	moves int
}

func newWalk(t *rapid.T) *walk {
	w := &walk{T: t, Report: Report{Silent: map[string]bool{}, Unfit: map[string]bool{}, Broken: map[Site]bool{}, Bytes: map[uint64]int64{}, Memory: map[string]int64{}}}
	w.zones = rapid.SampledFrom([][]string{{""}, {"a", "b", "c"}}).Draw(t, "zones")
	limited := rapid.Bool().Draw(t, "limited")
	var nodes []Node
	for i := range rapid.IntRange(1, 9).Draw(t, "nodes") {
		nodes = append(nodes, w.node(i))
	}
	for i := range 12 {
		if limited {
			w.Memory[w.node(i).ID] = rapid.Int64Range(4, 16).Draw(t, "GiB") << 30
			w.Bytes[uint64(i)+1] = rapid.Int64Range(0, 4<<10).Draw(t, "MiB") << 20
		}
	}
	groups := newGroups(nodes, rapid.IntRange(1, 12).Draw(t, "groups"), min(3, len(nodes)))
	w.Map = Map{Epoch: 1, FeatureLevel: levelSplits, Nodes: nodes, Groups: groups, Copies: 3, Slots: make([]uint64, Slots)}
	for slot := range w.Slots { // New would take most of the time for them
		w.Slots[slot] = uint64(slot%len(groups)) + 1
	}
	return w
}

func (w *walk) node(i int) Node {
	return Node{ID: fmt.Sprintf("n%d", i), Incarnation: fmt.Sprint(w.Epoch), Zone: w.zones[i%len(w.zones)]}
}

// event changes a node or a group.
func (w *walk) event() {
	i := rapid.IntRange(0, 11).Draw(w.T, "node")
	id, group := w.node(i).ID, uint64(i%len(w.Groups))+1
	m, err := w.Map, error(nil)
	switch rapid.IntRange(0, 10).Draw(w.T, "event") {
	case 0:
		m, err = w.WithJoined(w.node(i)) // refused unless it is new or lost
	case 1:
		m, err = w.WithState(id, Leaving)
	case 2:
		m, err = w.WithState(id, Lost)
	case 3:
		m, err = w.WithState(id, Member)
	case 4:
		m, err = w.WithoutNode(id)
	case 5:
		w.Silent[id] = !w.Silent[id]
	case 6:
		w.Bytes[group] = rapid.Int64Range(0, 4<<10).Draw(w.T, "MiB") << 20
	case 7:
		replicas := w.Groups[group-1].Replicas
		w.Broken[Site{group, replicas[i%len(replicas)].Node}] = true
	case 8:
		m, err = w.WithGroups(min(w.numGroups()+1, 16))
	case 10:
		if len(w.Memory) == 0 {
			m, err = w.WithReaders(w.node(i).Zone, rapid.IntRange(0, 3).Draw(w.T, "readers")) // refused without zones
		}
	case 9:
		w.Unfit[id] = !w.Unfit[id]
	}
	if err == nil {
		w.Map = m
	}
}

// begin begins all changes that the planner wants, and checks each.
func (w *walk) begin() (some bool) {
	next := w.Next(w.Report)
	for _, p := range next {
		if p.Change.Reader {
			w.Map, _ = w.WithChange(p.Group, p.Change)
			continue
		}
		g, _ := w.Group(p.Group)
		added := []Replica{p.Change.Add}
		if p.Change.Child != nil {
			added = p.Change.Child.Replicas
		}
		w.Logf("group %d on %v gets %v instead of %v: %s", p.Group, g.Replicas, added, p.Change.Drop, p.Change.Why)
		for _, r := range added {
			to, _ := w.Node(r.Node)
			stays := p.Change.Drop != nil && p.Change.Drop.Node == to.ID
			into := slices.ContainsFunc(w.Groups, func(g Group) bool { return g.Change.adds(to.ID) })
			if g.Change != nil || !w.majority(g) || to.State != Member || w.Silent[to.ID] || w.Unfit[to.ID] || into || p.Change.Child == nil && !stays && g.on(to.ID) >= 0 {
				w.Fatalf("%+v cannot begin: group %+v, node %+v", p, g, to)
			}
			if w.Memory[to.ID] > 0 && !stays && w.bytes(to.ID, 0)+w.Bytes[g.ID] > w.Memory[to.ID]/100*Fullest {
				w.Fatalf("%s gets too much: %d of %d bytes, %+v", to.ID, w.bytes(to.ID, 0)+w.Bytes[g.ID], w.Memory[to.ID], p)
			}
			if strings.HasSuffix(p.Change.Why, "a higher load than "+to.ID) && len(w.Memory) == 0 && !w.uneven(p.Group, p.Change.Drop.Node, to.ID) {
				w.Fatalf("%+v is not worth its bytes", p)
			}
		}
		m, err := w.WithChange(p.Group, p.Change)
		if err != nil {
			w.Fatal(err)
		}
		if w.Map, w.moves = m, w.moves+1; w.moves > 1000 {
			w.Fatalf("the moves do not end: %+v", p)
		}
	}
	return len(next) > 0
}

// majority reports whether a group can change.
func (w *walk) majority(g Group) bool {
	p := planner{Map: w.Map, Report: w.Report}
	return 2*len(p.sound(g)) > len(g.Replicas)
}

// bytes returns the size of the replicas on a node when all changes are done. Small groups count at least so many bytes.
func (w *walk) bytes(node string, least int64) (bytes int64) {
	for _, g := range w.Groups {
		size, leaves := w.Bytes[g.ID], false
		if c := g.Change; c != nil {
			leaves = c.Drop != nil && c.Drop.Node == node
			if c.Child != nil {
				size /= 2
			}
			if c.adds(node) && !c.Reader {
				bytes += max(size, least)
			}
		}
		if g.on(node) >= 0 && !leaves {
			bytes += max(size, least)
		}
	}
	return bytes
}

// uneven reports whether the higher load of two nodes falls by more than half of a group's bytes if it moves. The nodes have the same memory.
func (w *walk) uneven(group uint64, from, to string) bool {
	size := max(w.Bytes[group], lightest)
	return 2*(w.bytes(from, lightest)-w.bytes(to, lightest)) > 3*size
}

// end ends a change, if there is one.
func (w *walk) end(i int, done bool) (some bool) {
	changing := slices.DeleteFunc(slices.Clone(w.Groups), func(g Group) bool { return g.Change == nil })
	if len(changing) == 0 {
		return false
	}
	g := changing[i%len(changing)]
	if done {
		w.divide(w.Map, g.ID)
	}
	w.Map = w.WithoutChange(g.ID, g.Change.ID, done)
	if c := g.Change; done && c.Drop != nil {
		delete(w.Broken, Site{g.ID, c.Drop.Node})
	}
	return true
}

// TestRandomWalksOfThePlan: whatever happens, the planner asks for nothing that cannot be, and settles. Then every group has its replicas on
// nodes that serve it, in as many zones as possible, and no move would make the loads more even.
func TestRandomWalksOfThePlan(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		w := newWalk(t)
		for range rapid.IntRange(1, 12).Draw(t, "events") {
			w.event()
			for range rapid.IntRange(0, 3).Draw(t, "steps") {
				w.begin()
				w.end(rapid.IntRange(0, 11).Draw(t, "which"), rapid.IntRange(0, 7).Draw(t, "outcome") > 0)
			}
		}
		clear(w.Unfit)
		clear(w.Silent)
		for w.begin() || w.end(0, true) {
		}
		if err := w.checkGroups(); err != nil {
			t.Fatal(err)
		}
		w.checkSettled()
		if len(w.Memory) == 0 {
			w.checkReaders()
		}
	})
}

func (w *walk) checkSettled() {
	votes := w.voting()
	serving := slices.DeleteFunc(slices.Clone(w.Nodes), func(n Node) bool { return n.State != Member || !votes(n) })
	room := func(g Group, n Node) bool {
		return w.Memory[n.ID] == 0 || w.bytes(n.ID, 0)+w.Bytes[g.ID] <= w.Memory[n.ID]/100*Fullest
	}
	for _, g := range w.Groups {
		if !w.majority(g) {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(serving), func(n Node) bool { return g.on(n.ID) >= 0 || !room(g, n) })
		if want := min(3, len(serving)-(len(serving)+1)%2); len(g.Replicas) < want && len(others) > 0 {
			w.Fatalf("group %d has %d replicas, want %d", g.ID, len(g.Replicas), want)
		}
		in := map[string]int{}
		for _, r := range g.Replicas {
			home, _ := w.Node(r.Node)
			in[home.Zone]++
		}
		for _, r := range g.Replicas {
			home, _ := w.Node(r.Node)
			if len(others) > 0 && (home.State != Member || w.gone(r)) {
				w.Fatalf("group %d stays on %+v", g.ID, home)
			}
			for _, n := range others {
				if n.Zone != "" && in[home.Zone] > 1 && in[n.Zone] == 0 {
					w.Fatalf("group %d has two replicas in zone %s, and %s could take one", g.ID, home.Zone, n.ID)
				}
				if n.Zone == home.Zone && home.State == Member && len(w.Memory) == 0 && w.uneven(g.ID, home.ID, n.ID) {
					w.Fatalf("group %d should move from %s to %s", g.ID, home.ID, n.ID)
				}
			}
		}
	}
}

// TestForeseeDoesWhatThePlanWants, and leaves the report alone.
func TestForeseeDoesWhatThePlanWants(t *testing.T) {
	t.Parallel()
	var nodes []Node
	for i := range 4 {
		nodes = append(nodes, Node{ID: fmt.Sprintf("n%d", i)})
	}
	m, err := New("c", nodes, 8, 3, Settings{})
	if err != nil {
		t.Fatal(err)
	}
	r := Report{Broken: map[Site]bool{{1, m.Groups[0].Replicas[0].Node}: true}}
	broken := maps.Clone(r.Broken)
	moves, after := m.Foresee(r)
	if len(moves) != 1 || !maps.Equal(r.Broken, broken) || after.Groups[0].Replicas[0].Generation == 1 || len(after.Next(Report{})) > 0 {
		t.Errorf("moves %+v, report %+v, group %+v", moves, r, after.Groups[0])
	}
}
