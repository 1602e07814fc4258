package formation

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/placement"
)

func emptyNode(h history, peers ...condition) (Facts, map[string]Facts) {
	s := situation{history: h, identity: missing, saved: missing, meta: missing, groups: missing, peers: [2]condition(peers)}
	return Facts{Flags: s.flags(), Disk: s.disk()}, s.network(false)
}

func wantAction(t *testing.T, f Facts, network map[string]Facts, want Action) Decision {
	t.Helper()
	f.Answers = round(f, new(AddressBook), network)
	d := Decide(f)
	if d.Action != want {
		t.Errorf("got %+v, want %s", d, want)
	}
	return d
}

func TestFirstStartForms(t *testing.T) {
	for h, founders := range map[history]int{founded: 3, foundedBoth: 3, grown: 1} {
		f, network := emptyNode(h, empty, empty)
		if d := wantAction(t, f, network, Form); len(d.Members) != founders {
			t.Errorf("%s: the founders are %v, want %d", h, d.Members, founders)
		}
	}
}

func TestNodeThatSawItsClusterFormsNone(t *testing.T) {
	f, network := emptyNode(founded, sound, empty)
	f.SawCluster = wantAction(t, f, network, Rejoin).ClusterExists
	_, network = emptyNode(founded, empty, empty)
	wantAction(t, f, network, Wait)
}

func TestRemovedFounderFormsNoClusterBesideItsOldOne(t *testing.T) {
	f, network := emptyNode(grown, sound, sound)
	for address, peer := range network {
		peer.Disk.Map.Nodes = peer.Disk.Map.Nodes[:2]
		delete(peer.Disk.Members, "n3")
		network[address] = peer
	}
	wantAction(t, f, network, Exit)
}

func TestEmptyNodeDoesNotGuessBetweenClusters(t *testing.T) {
	f, network := emptyNode(joined, sound, foreign)
	f.Flags.Peer = "new:n3"
	wantAction(t, f, network, Wait)
}

func TestFounderThatStoppedBeforeItsFirstMapResumes(t *testing.T) {
	f, network := emptyNode(founded, sound, silent)
	f.Disk = memberDisk("n3", "own", founded)
	f.Disk.Map = placement.Map{}
	f.Disk.DataRan = false
	network["own:n1"].Disk.Map.Nodes[2].Native = ""
	wantAction(t, f, nil, Wait)
	wantAction(t, f, network, Resume)
}

func TestRefusals(t *testing.T) {
	for name, test := range map[string]struct {
		words             string
		by                int
		since             time.Duration
		starting, running Action
	}{
		"one voter has an old map":       {OtherDirectory, 1, time.Minute, Resume, Resume},
		"replaced, as it seems":          {OtherDirectory, 2, 0, Wait, Resume},
		"replaced":                       {OtherDirectory, 2, time.Minute, Wait, Wait},
		"just joined":                    {noMember, 2, time.Second, Resume, Resume},
		"removed":                        {noMember, 2, time.Minute, Resume, Exit},
		"given up":                       {givenUp, 1, 0, Resume, Exit},
		"its last process has just died": {otherProcess, 1, time.Second, Wait, Resume},
		"a copy runs":                    {otherProcess, 1, time.Minute, Exit, Wait},
	} {
		f := Facts{Flags: Flags{Node: "n3"}, Disk: memberDisk("n3", "own", founded)}
		for _, node := range nodeIDs[:test.by] {
			a := Answer{Refusal: Refusal{node, test.words, test.since}}
			f.Answers = append(f.Answers, a, a) // a node can have two addresses
		}
		for running, want := range map[bool]Action{false: test.starting, true: test.running} {
			f.Running = running
			if d := Decide(f); d.Action != want {
				t.Errorf("%s, running %v: got %+v, want %s", name, running, d, want)
			}
		}
	}
}

func TestNewsInTheMapReplacesAProvenAddress(t *testing.T) {
	var book AddressBook
	m := memberDisk("n3", "own", founded).Map
	book.Learn("n1", "proven", m)
	for _, step := range [][2]string{{"own:n1", "proven"}, {"later", "later"}, {"own:n1", "own:n1"}} {
		m.Nodes[0].Peer = step[0]
		book.Follow(m)
		if got := book.Address("n1", m, Flags{}); got != step[1] {
			t.Errorf("with %s in the map: got %s, want %s", step[0], got, step[1])
		}
	}
}
