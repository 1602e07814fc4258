package placement

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
)

// walk is a cluster to which anything happens, at any moment of the changes that its planner wants.
type walk struct {
	*rapid.T
	Map
	Report
	zones    []string
	machines int // in each zone; 0 if the nodes name none
	moves    int
	roles    bool // it may have witnesses and cold replicas
}

func newWalk(t *rapid.T) *walk {
	w := &walk{T: t, Report: Report{Silent: map[string]bool{}, Unfit: map[string]bool{}, Broken: map[Site]bool{}, Bytes: map[uint64]int64{}, Memory: map[string]int64{}}}
	w.zones = rapid.SampledFrom([][]string{{""}, {"a", "b", "c"}}).Draw(t, "zones")
	w.machines = rapid.SampledFrom([]int{0, 0, 2, 4}).Draw(t, "machines")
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
	w.Map = Map{Epoch: 1, Cluster: "c", Settings: Settings{}.withDefaults(), FeatureLevel: op.Splits, Nodes: nodes, Groups: groups, Copies: 3, Slots: make([]uint64, Slots)}
	for slot := range w.Slots { // New would take most of the time for them
		w.Slots[slot] = uint64(slot%len(groups)) + 1
	}
	w.roles = rapid.IntRange(0, 2).Draw(t, "roles") > 0
	if w.roles {
		w.FeatureLevel = rapid.SampledFrom([]uint64{op.FewerReplicas, op.NewestFeatures}).Draw(t, "level")
		w.Settings.MemoryCopies = rapid.SampledFrom([]int{0, 2}).Draw(t, "memory-copies")
		w.Absent = map[string]bool{}
		w.followRoles()
	}
	return w
}

// followRoles lets the replicas wake and sleep as the map says.
func (w *walk) followRoles() {
	w.Awake, w.Report.Cold = map[Site]bool{}, map[Site]bool{}
	for _, g := range w.Groups {
		for _, r := range g.Replicas {
			w.Awake[Site{g.ID, r.Node}] = !g.IsCold(r.Node)
			w.Report.Cold[Site{g.ID, r.Node}] = g.IsCold(r.Node)
		}
	}
}

// roleEvent is like event.
func (w *walk) roleEvent() {
	n := w.node(rapid.IntRange(0, 11).Draw(w.T, "node"))
	m, err := w.Map, error(nil)
	switch rapid.IntRange(0, 6).Draw(w.T, "role event") {
	case 0:
		n.Witness = true
		m, err = w.WithJoined(n)
	case 1:
		old, known := w.Node(n.ID)
		if known && w.CheckWitness(n.ID) == nil {
			old.Witness = !old.Witness
			m = w.WithNode(old)
		}
	case 2:
		m, err = w.WithSetting(MemoryCopiesSetting, rapid.SampledFrom([]string{"all", "2"}).Draw(w.T, "memory-copies"))
	case 3:
		w.Silent[n.ID], w.Absent[n.ID] = true, true
	case 4:
		m, err = w.WithRestore()
	case 5:
		m = w.WithoutRestore(w.Restoring, true)
	case 6:
		m, err = w.WithSetting(ReplicasSetting, rapid.SampledFrom([]string{"1", "3", "5"}).Draw(w.T, "replicas"))
	}
	if err == nil {
		w.Map = m
	}
}

// changeRoles checks a change of roles, and makes it.
func (w *walk) changeRoles(p Proposal) {
	w.Logf("%v", p.Summary())
	g, _ := w.Group(p.Group)
	if g.Change != nil || w.Restoring != 0 || !w.majority(g) {
		w.Fatalf("%v: group %+v cannot change now", p.Summary(), g)
	}
	for _, node := range g.Warm() {
		site := Site{g.ID, node}
		if p.Change.Drop != nil && (!w.Awake[site] || w.Silent[node] || w.Broken[site]) {
			w.Fatalf("%v, although the one on %s does not serve", p.Summary(), node)
		}
	}
	if to := p.Change.Add.Node; to != "" {
		if w.Memory[to] > 0 && w.bytes(to, 0)+w.Bytes[g.ID] > w.Memory[to]/100*Fullest {
			w.Fatalf("%v, which has no room", p.Summary())
		}
		for _, other := range w.Groups {
			site := Site{other.ID, to}
			if other.Change == nil && other.IsCold(to) && w.Awake[site] && !w.Broken[site] && !w.Nodes.gone(other.Replicas[other.on(to)]) {
				w.Fatalf("%v, where group %d is still in memory", p.Summary(), other.ID)
			}
		}
	}
	epoch := w.Epoch
	w.Map, _ = w.WithChange(p.Group, p.Change)
	w.moves++
	if w.Epoch == epoch || w.moves > 1000 {
		w.Fatalf("the changes do not end: %v", p.Summary())
	}
}

// dropSurplus checks that a group can spare a voter, and begins the change.
func (w *walk) dropSurplus(p Proposal) {
	w.Logf("%v", p.Summary())
	w.Map = sure(w.T)(w.WithChange(p.Group, p.Change))
	g, _ := w.Group(p.Group)
	after := g.afterMove()
	if len(after.Replicas) != len(g.Replicas)-1 || len(after.Replicas) < w.Copies || !w.majority(after) {
		w.Fatalf("%v leaves %+v", p.Summary(), after)
	}
}

func (w *walk) check() {
	if err := w.checkRoles(); err != nil {
		w.Fatal(err)
	}
}

func (w *walk) node(i int) Node {
	n := Node{ID: fmt.Sprintf("n%d", i), Incarnation: fmt.Sprint(w.Epoch), Zone: w.zones[i%len(w.zones)]}
	if w.machines > 0 {
		n.Machine = fmt.Sprint(n.Zone, i%w.machines)
	}
	return n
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
		m, err = w.WithGroups(min(w.Groups.numWithChildren()+1, 16))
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
	aborted := NewPlanner(w.Map, w.Report).BlockingSplits()
	w.Map = w.withoutChanges(aborted)
	next := NewPlanner(w.Map, w.Report).Next()
	if len(aborted) > 0 && (len(next) == 0 || next[0].Change.Child != nil) {
		w.Fatalf("%+v are aborted for no repair: %+v", aborted, next)
	}
	for _, p := range next {
		if p.Change.Roles != nil {
			w.changeRoles(p)
			continue
		}
		if p.Change.Surplus {
			w.dropSurplus(p)
			continue
		}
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
			if w.Memory[to.ID] > 0 && !stays && p.Change.loads(to.ID) && w.bytes(to.ID, 0)+w.Bytes[g.ID] > w.Memory[to.ID]/100*Fullest {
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
	w.check()
	return len(next) > 0
}

// majority reports whether a group can change.
func (w *walk) majority(g Group) bool {
	p := round{Map: w.Map, Report: w.Report}
	return 2*len(p.sound(g)) > len(g.Replicas)
}

// bytes returns the size of the warm replicas on a node when all changes are done. Small groups count at least so many bytes.
func (w *walk) bytes(node string, least int64) (bytes int64) {
	for _, g := range w.Groups {
		size, leaves := w.Bytes[g.ID], false
		if c := g.Change; c != nil {
			leaves = c.Drop != nil && c.Drop.Node == node
			if c.Child != nil {
				size /= 2
			}
			if c.adds(node) && c.loads(node) && !c.Reader {
				bytes += max(size, least)
			}
		}
		if g.on(node) >= 0 && !leaves && !slices.Contains(g.Cold, node) {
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
	w.check()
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
			if w.roles {
				w.roleEvent()
				w.check()
			}
			for range rapid.IntRange(0, 3).Draw(t, "steps") {
				w.begin()
				if w.roles && rapid.Bool().Draw(t, "follows") {
					w.followRoles()
				}
				w.end(rapid.IntRange(0, 11).Draw(t, "which"), rapid.IntRange(0, 7).Draw(t, "outcome") > 0)
			}
		}
		clear(w.Unfit)
		clear(w.Silent)
		w.Map = w.WithoutRestore(w.Restoring, true)
		w.followRoles()
		for w.begin() || w.end(0, true) {
			w.followRoles()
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
		others := slices.DeleteFunc(slices.Clone(serving), func(n Node) bool { return g.on(n.ID) >= 0 || n.Witness || !room(g, n) })
		w.checkSettledRoles(g, func(n Node) bool { return slices.Contains(serving, n) && room(g, n) })
		voters := serving.mostVoters(func(Node) bool { return true })
		if want := min(w.Copies, voters-(voters+1)%2); len(g.Replicas) < want && len(others) > 0 {
			w.Fatalf("group %d has %d replicas, want %d", g.ID, len(g.Replicas), want)
		}
		in := map[string]int{}
		for _, r := range g.Replicas {
			home, _ := w.Node(r.Node)
			in[home.Zone]++
			if home.Machine != "" {
				in[home.Machine]++
			}
		}
		for _, r := range g.Replicas {
			home, _ := w.Node(r.Node)
			if len(others) > 0 && (home.State != Member || w.Nodes.gone(r)) {
				w.Fatalf("group %d stays on %+v", g.ID, home)
			}
			for _, n := range others {
				if n.Zone != "" && in[home.Zone] > 1 && in[n.Zone] == 0 {
					w.Fatalf("group %d has two replicas in zone %s, and %s could take one", g.ID, home.Zone, n.ID)
				}
				if n.Zone == home.Zone && n.Machine != "" && in[home.Machine] > 1 && in[n.Machine] == 0 {
					w.Fatalf("group %d has two replicas on machine %s, and %s could take one", g.ID, home.Machine, n.ID)
				}
				if n.Zone == home.Zone && n.Machine == home.Machine && home.State == Member && len(w.Memory) == 0 && !g.IsCold(home.ID) && w.uneven(g.ID, home.ID, n.ID) {
					w.Fatalf("group %d should move from %s to %s", g.ID, home.ID, n.ID)
				}
			}
		}
	}
}

// checkSettledRoles wants as many warm replicas as the setting does, in different zones, as far as nodes have room.
func (w *walk) checkSettledRoles(g Group, hasRoom func(Node) bool) {
	p := round{Map: w.Map, Report: w.Report}
	if len(p.sound(g)) < len(g.Replicas) {
		return
	}
	if len(g.Replicas) > w.Copies {
		w.Fatalf("group %d has %d replicas, want %d", g.ID, len(g.Replicas), w.Copies)
	}
	warm, want := g.Warm(), w.Settings.wantedWarm(len(g.Replicas))
	if len(warm) > want {
		w.Fatalf("group %d is warm on %v, want %d copies", g.ID, warm, want)
	}
	for _, node := range g.Cold {
		cold, _ := w.Node(node)
		first, _ := w.Node(warm[0])
		second, _ := w.Node(warm[1])
		needed := len(warm) < want || first.Zone == second.Zone && first.Zone != cold.Zone
		if needed && !cold.Witness && hasRoom(cold) {
			w.Fatalf("group %d is warm on %v, and %s could wake", g.ID, warm, node)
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
	moves, after := NewPlanner(m, r).Foresee()
	if len(moves) != 1 || !maps.Equal(r.Broken, broken) || after.Groups[0].Replicas[0].Generation == 1 || len(NewPlanner(after, Report{}).Next()) > 0 {
		t.Errorf("moves %+v, report %+v, group %+v", moves, r, after.Groups[0])
	}
}
