package placement_test

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

// fleet is a cluster of three zones that does what the planner wants. Time passes only while data is sent. The planner is asked each second, as
// in a real cluster.
type fleet struct {
	t *testing.T
	placement.Map
	placement.Report
	now    time.Duration
	silent time.Duration            // since when the nodes in Silent are
	ends   map[uint64]time.Duration // when the changes of groups are done

	sent     int64
	gathered int64 // the part of it for fewer copysets
	moves    int
	moved    map[string]bool // replicas that came since the fleet was formed, by group and node
	loads    []load          // over time
}

// load is the lowest, the mean and the highest load of the nodes at a time, in bytes.
type load struct {
	at              time.Duration
	low, mean, high float64
}

const (
	gib = 1 << 30
	// steps is how long a change takes beside the sending.
	steps = 2 * time.Second
)

func fleetNode(i int) placement.Node {
	return placement.Node{ID: fmt.Sprintf("n%03d", i), Incarnation: "1", Zone: string(rune('a' + i%3))}
}

// newFleet returns a fleet that was formed without data, has got it, and has settled. The groups differ by a few percent.
func newFleet(t *testing.T, nodes, groups int, data int64) *fleet {
	t.Helper()
	f := &fleet{t: t, ends: map[uint64]time.Duration{}, moved: map[string]bool{}}
	f.Silent, f.Bytes, f.Memory = map[string]bool{}, map[uint64]int64{}, map[string]int64{}
	var all []placement.Node
	for i := range nodes {
		all = append(all, fleetNode(i))
		f.Memory[all[i].ID] = 40 * gib
	}
	var err error
	if f.Map, err = placement.New("c1", all, groups, 3, placement.Settings{}); err != nil {
		t.Fatal(err)
	}
	f.change(f.WithFeatures(op.NewestFeatures))
	_, f.Map = placement.NewPlanner(f.Map, f.Report).Foresee()
	random := rand.New(rand.NewPCG(1, 2))
	for _, g := range f.Slots {
		f.Bytes[g] += int64(float64(data) / placement.Slots * (0.8 + 0.4*random.Float64()))
	}
	_, f.Map = placement.NewPlanner(f.Map, f.Report).Foresee()
	f.Map = f.WithLeaders(f.SharedLeaders())
	return f
}

// copyFor returns a copy of the fleet for another test.
func (f *fleet) copyFor(t *testing.T) *fleet {
	other := *f
	other.t, other.ends, other.moved = t, map[uint64]time.Duration{}, map[string]bool{}
	other.Silent, other.Bytes, other.Memory = map[string]bool{}, maps.Clone(f.Bytes), maps.Clone(f.Memory)
	return &other
}

// settle runs until there is nothing left to do.
func (f *fleet) settle() {
	for {
		f.replaceSilent()
		f.Map = f.WithLeaders(placement.NewPlanner(f.Map, f.Report).Senders())
		for _, p := range placement.NewPlanner(f.Map, f.Report).Next() {
			f.begin(p)
		}
		f.check()
		switch patience := f.Settings.Patience(); {
		case len(f.ends) > 0:
			f.finish()
		case len(f.Silent) > 0 && f.now < f.silent+patience:
			f.now = f.silent + patience
		default:
			f.Map = f.WithLeaders(f.SharedLeaders())
			return
		}
	}
}

func (f *fleet) begin(p placement.Proposal) {
	f.change(f.WithChange(p.Group, p.Change))
	if from := p.Change.Drop.Node; f.moved[fmt.Sprint(p.Group, from)] && !p.Change.Gathers {
		f.t.Errorf("group %d: the replica on %s moves again: %s", p.Group, from, p.Change.Why)
	}
	f.moved[fmt.Sprint(p.Group, p.Change.Add.Node)] = true
	if f.moves++; f.moves > 10*len(f.Groups) {
		f.t.Fatalf("the moves do not end: %+v", p)
	}
	f.sent += f.Bytes[p.Group]
	if p.Change.Gathers {
		f.gathered += f.Bytes[p.Group]
	}
	sending := time.Duration(float64(f.Bytes[p.Group]) / float64(f.Settings.Speed()) * float64(time.Second))
	f.ends[p.Group] = (f.now + steps + sending).Truncate(time.Second) + time.Second
}

// finish ends the next changes.
func (f *fleet) finish() {
	f.now = slices.Min(slices.Collect(maps.Values(f.ends)))
	for _, g := range f.Groups {
		if f.ends[g.ID] == f.now {
			f.change(f.WithoutChange(g.ID, g.Change.ID, true), nil)
			delete(f.ends, g.ID)
		}
	}
}

func (f *fleet) change(m placement.Map, err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
	f.Map = m
}

func (f *fleet) replaceSilent() {
	for _, n := range f.Nodes {
		if f.Silent[n.ID] && n.State != placement.Lost && f.now >= f.silent+f.Settings.Patience() && placement.NewPlanner(f.Map, f.Report).CheckSilent(n.ID) == nil {
			f.change(f.WithState(n.ID, placement.Lost))
		}
	}
}

func (f *fleet) join(i int) {
	f.change(f.WithJoined(fleetNode(i)))
	f.Memory[fleetNode(i).ID] = 40 * gib
}

// leave returns how many bytes the nodes have that leave.
func (f *fleet) leave(nodes int) (bytes int64) {
	for i := range nodes {
		bytes += f.has()[fleetNode(i).ID]
		f.change(f.WithState(fleetNode(i).ID, placement.Leaving))
	}
	return bytes
}

// silence cuts off nodes.
func (f *fleet) silence(nodes ...int) {
	for _, i := range nodes {
		f.Silent[fleetNode(i).ID] = true
	}
	f.silent = f.now
}

// has returns the bytes of each node.
func (f *fleet) has() map[string]int64 {
	has := map[string]int64{}
	for _, g := range f.Groups {
		for _, r := range g.Replicas {
			has[r.Node] += f.Bytes[g.ID]
		}
	}
	return has
}

// leads returns how many groups prefer the node that fewest prefer, and the one that most prefer.
func (f *fleet) leads() (least, most int) {
	leads := map[string]int{}
	for _, g := range f.Groups {
		leads[g.Replicas[0].Node]++
	}
	least = math.MaxInt
	for _, n := range f.Nodes {
		if n.State == placement.Member {
			least, most = min(least, leads[n.ID]), max(most, leads[n.ID])
		}
	}
	return least, most
}

// check notes the loads, and checks what must hold at any time: a group has each replica in a zone of its own, and a node gets and
// sends one replica at a time.
func (f *fleet) check() {
	gets, sends := map[string]int{}, map[string]int{}
	for _, g := range f.Groups {
		replicas := slices.Clone(g.Replicas)
		if c := g.Change; c != nil {
			from := slices.IndexFunc(g.Replicas, func(r placement.Replica) bool { return !f.Silent[r.Node] })
			gets[c.Add.Node]++
			sends[g.Replicas[from].Node]++
			replicas[slices.Index(replicas, *c.Drop)] = c.Add
		}
		zones := map[string]bool{}
		for _, r := range replicas {
			n, _ := f.Node(r.Node)
			zones[n.Zone] = true
		}
		if len(zones) != 3 {
			f.t.Errorf("%v: two replicas of group %d are in one zone: %+v", f.now, g.ID, replicas)
		}
	}
	now, nodes, has := load{at: f.now, low: math.Inf(1)}, 0, f.has()
	for _, n := range f.Nodes {
		if gets[n.ID] > 1 || sends[n.ID] > 1 {
			f.t.Errorf("%v: %s gets %d replicas and sends %d", f.now, n.ID, gets[n.ID], sends[n.ID])
		}
		if bytes := float64(has[n.ID]); n.State == placement.Member {
			nodes++
			now.low, now.high, now.mean = min(now.low, bytes), max(now.high, bytes), now.mean+bytes
		}
	}
	now.mean /= float64(nodes)
	f.loads = append(f.loads, now)
}
