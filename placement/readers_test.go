package placement

import (
	"slices"
	"testing"
)

// checkReaders makes sure that each group has a replica in each zone with readers: a voter, or as many readers as the map wants
// and the zone has nodes for. The nodes of a zone share the readers. Groups without a majority cannot change.
func (w *walk) checkReaders() {
	t, m := w.T, w.Map
	has, votes, stuck := map[string]int{}, m.voting(), false
	for _, g := range m.Groups {
		if !w.majority(g) {
			stuck = true
			continue
		}
		readers, voters, living := map[string]int{}, map[string]int{}, map[string]int{}
		for _, r := range g.Members() {
			has[r.Node]++
			n, _ := m.Node(r.Node)
			if g.on(r.Node) >= 0 {
				if !g.IsCold(r.Node) {
					voters[n.Zone]++
				}
				if !votes(n) && !w.roles { // the other nodes may be witnesses
					t.Fatalf("group %d keeps its voter on %+v, where nobody should vote", g.ID, n)
				}
			} else if readers[n.Zone]++; n.State != Member || m.Nodes.gone(r) {
				t.Fatalf("group %d keeps its reader on %+v", g.ID, n)
			}
		}
		for _, n := range m.Nodes {
			if n.State == Member && !n.Witness && !g.IsCold(n.ID) {
				living[n.Zone]++
			}
		}
		for _, zone := range []string{"", "a", "b", "c"} {
			want := min(m.Readers.in(zone), living[zone])
			if voters[zone] > 0 {
				want = 0
			}
			if readers[zone] != want {
				t.Fatalf("group %d has %d voters and %d readers in zone %s, want %d readers: %+v", g.ID, voters[zone], readers[zone], zone, want, m)
			}
		}
	}
	if stuck {
		return
	}
	for _, a := range m.Nodes {
		for _, b := range m.Nodes {
			if onlyRead := !votes(a) && a.State == Member && b.State == Member && !b.Witness; onlyRead && a.Zone == b.Zone && has[a.ID] > has[b.ID]+1 {
				t.Fatalf("%s has %d readers, %s has %d", a.ID, has[a.ID], b.ID, has[b.ID])
			}
		}
	}
}

// TestAReaderThatGetsAVoteKeepsItsData: it has the same name in the group, unless its data is lost.
func TestAReaderThatGetsAVoteKeepsItsData(t *testing.T) {
	t.Parallel()
	m, err := New("c", []Node{{ID: "a"}, {ID: "b"}, {ID: "c"}}, 1, 1, Settings{})
	if err != nil {
		t.Fatal(err)
	}
	voter, reader := m.Groups[0].Replicas[0], Replica{Node: "c", Generation: 1}
	m.Groups[0].Readers = []Replica{reader}
	m, err = m.WithChange(1, Change{Add: Replica{Node: "c"}, Drop: &voter})
	if err != nil {
		t.Fatal(err)
	}
	given, done := m.WithoutChange(1, m.Epoch, false), m.WithoutChange(1, m.Epoch, true)
	if g := given.Groups[0]; len(g.Readers) != 1 || g.Readers[0] != reader || g.Replicas[0] != voter {
		t.Errorf("the change was given up, and the group is %+v", g)
	}
	if g := done.Groups[0]; len(g.Readers) != 0 || len(g.Replicas) != 1 || g.Replicas[0] != reader {
		t.Errorf("the change is done, and the group is %+v", g)
	}
}

// TestEventsOfReaders are sentences, too.
func TestEventsOfReaders(t *testing.T) {
	t.Parallel()
	begin := func(m Map, c Change) Map {
		t.Helper()
		m, err := m.WithChange(1, c)
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	first, err := New("c", []Node{{ID: "a"}, {ID: "b"}, {ID: "c"}}, 1, 1, Settings{})
	if err != nil {
		t.Fatal(err)
	}
	wished, err := first.WithReaders("far", 2)
	if err != nil {
		t.Fatal(err)
	}
	voter := first.Groups[0].Replicas[0]
	adding := begin(wished, Change{Add: Replica{Node: "b"}, Reader: true, Why: "has too few readers in zone far"})
	added := adding.WithoutChange(1, adding.Epoch, true)
	dropping := begin(added, Change{Drop: &added.Groups[0].Readers[0], Reader: true, Why: "is one too many in its zone"})
	keeping := begin(first, Change{Add: Replica{Node: "c"}, Drop: &voter, Keep: true, Why: "is in a zone for readers"})
	for want, maps := range map[string][2]Map{
		"readers of each group in zone far: 2":                                                {first, wished},
		"readers of each group in zone far: 0":                                                {wished, first},
		"group 1, which has too few readers in zone far, gets one on b":                       {wished, adding},
		"done: group 1, which has too few readers in zone far, gets one on b":                 {adding, added},
		"group 1: the new replica on b is abandoned":                                          {adding, adding.WithoutChange(1, adding.Epoch, false)},
		"group 1: the reader on b, which is one too many in its zone, is removed":             {added, dropping},
		"done: group 1: the reader on b, which is one too many in its zone, is removed":       {dropping, dropping.WithoutChange(1, dropping.Epoch, true)},
		"group 1: the reader on b stays for now":                                              {dropping, dropping.WithoutChange(1, dropping.Epoch, false)},
		"group 1: the vote on " + voter.Node + ", which is in a zone for readers, moves to c": {first, keeping},
	} {
		var got []string
		for _, e := range EventsBetween(maps[0], maps[1], "") {
			got = append(got, e.String())
		}
		if !slices.Equal(got, []string{want}) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestReadersStayIfBalanceIsOff(t *testing.T) {
	t.Parallel()
	m, err := New("c", []Node{{ID: "a"}}, 3, 1, Settings{}) // enough for all nodes, so none is split
	if err != nil {
		t.Fatal(err)
	}
	m.Readers = []ZoneReaders{{"far", 1}}
	_, m = NewPlanner(m.WithNode(Node{ID: "b", Zone: "far"}), Report{}).Foresee()
	m = m.WithNode(Node{ID: "c", Zone: "far"})
	for off, want := range []int{1, 0} {
		m.Settings.Unbalanced = int64(off)
		if got := NewPlanner(m, Report{}).Next(); len(got) != want {
			t.Errorf("Unbalanced is %d: %+v, want %d moves", off, got, want)
		}
	}
}
