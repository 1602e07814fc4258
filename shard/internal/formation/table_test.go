package formation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/storage"
)

// The table starts n3, which has voted in a cluster with n1 and n2. Their answers come from Verify and Greet.

type condition string

const (
	sound   condition = "sound"
	missing condition = "missing"
	old     condition = "old" // an identity from before the cluster, or a map or replica that lacks its end
	damaged condition = "damaged"

	silent  condition = "silent"
	empty   condition = "empty"
	moved   condition = "moved" // the flags have its new address
	foreign condition = "of another cluster"
)

// history is how the cluster came about. It decides the flags of n3.
type history string

const (
	founded     history = "--init of three"
	foundedBoth history = "--init of three, and --join"
	grown       history = "--init of itself, and --join"
	joined      history = "--join"
)

type situation struct {
	history                       history
	identity, saved, meta, groups condition
	peers                         [2]condition
	late                          [2]bool // silent in the first rounds
}

var nodeIDs = []string{"n1", "n2", "n3"}

// memberDisk returns the sound directory of a node in a cluster. Clusters of different names differ in incarnations and addresses.
func memberDisk(node, name string, h history) Disk {
	founders := map[history][]string{founded: nodeIDs, foundedBoth: nodeIDs, grown: {"n3"}, joined: {"n1", "n2"}}[h]
	all, first := map[string]string{}, map[string]string{}
	m := placement.Map{Epoch: 9, FeatureLevel: op.NewestFeatures, Deciders: nodeIDs}
	for _, id := range nodeIDs {
		all[id] = name + "-disk-" + id
		m.Nodes = append(m.Nodes, placement.Node{ID: id, Incarnation: all[id], Peer: name + ":" + id, Native: id})
	}
	for _, id := range founders {
		first[id] = all[id]
	}
	m.Cluster = clusterID(first, op.XXHash)
	id := storage.Identity{Node: node, Incarnation: all[node], Cluster: m.Cluster, Members: first}
	if first[node] == "" {
		id.Members = all
		id.Joined = 3
	}
	return Disk{Identity: id, Map: m, HasMeta: true, MetaRan: true, DataRan: true}
}

func (s situation) address(i int) string {
	if s.peers[i] == moved {
		return "new:" + nodeIDs[i]
	}
	return "own:" + nodeIDs[i]
}

func (s situation) flags() Flags {
	f := Flags{Node: "n3", Peer: "own:n3", Replicas: 3}
	if s.history != founded {
		f.Join = []string{s.address(0), s.address(1)}
	}
	switch s.history {
	case founded, foundedBoth:
		f.Init = map[string]string{"n1": s.address(0), "n2": s.address(1), "n3": f.Peer}
	case grown:
		f.Init = map[string]string{"n3": f.Peer}
	}
	return f
}

func (s situation) hasNoData() bool {
	return s.saved == missing && s.meta == missing && s.groups == missing
}

// disk returns the directory as package storage reports it.
func (s situation) disk() Disk {
	d := memberDisk("n3", "own", s.history)
	switch s.identity {
	case old:
		d.Identity = storage.Identity{Node: "n3", Incarnation: d.Incarnation}
	case missing, damaged:
		d.Identity = storage.Identity{Node: "n3", Incarnation: "new"}
	}
	switch s.saved {
	case old:
		d.Map.Epoch = 4
	case missing, damaged:
		d.Map = placement.Map{}
	}
	d.HasMeta = s.meta != missing
	d.MetaRan = s.meta != missing
	d.DataRan = s.groups != missing
	if s.identity == damaged || s.saved == damaged || s.meta == damaged || s.identity == missing && !s.hasNoData() {
		d.Damage = storage.ErrDamaged
	}
	return d
}

// network returns the nodes that answer, by address.
func (s situation) network(early bool) map[string]Facts {
	nodes := map[string]Facts{}
	for i, kind := range s.peers {
		peer := Facts{Flags: Flags{Node: nodeIDs[i], Peer: s.address(i)}, Disk: memberDisk(nodeIDs[i], "own", s.history)}
		switch {
		case kind == silent || early && s.late[i]:
			continue
		case kind == foreign:
			peer.Disk = memberDisk(nodeIDs[i], "other", s.history)
		case kind == empty:
			peer.Disk = Disk{Identity: storage.Identity{Node: nodeIDs[i], Incarnation: "emptied"}}
			if s.history != grown {
				peer.Flags.Init = s.flags().Init
			}
		}
		nodes[s.address(i)] = peer
	}
	return nodes
}

// round returns the answers of all contacts.
func round(f Facts, book *AddressBook, network map[string]Facts) (answers []Answer) {
	for _, contact := range f.Contacts([]string{"n1", "n2"}, book) {
		a := Answer{Contact: contact}
		peer, listens := network[contact.Address]
		sameCluster := f.Disk.Cluster != "" && f.Disk.Cluster == peer.Disk.Cluster
		refusal := peer.Disk.Verify(f.Flags.Node, f.Disk.Incarnation)
		switch {
		case sameCluster && refusal != nil:
			a.Refusal = Refusal{Node: peer.Flags.Node, Words: refusal.Error(), For: time.Minute}
		case listens:
			a.Greeting = peer.Greet(Asker{Node: f.Flags.Node, Incarnation: f.Disk.Incarnation, Member: sameCluster, Peer: f.Flags.Peer})
		}
		answers = append(answers, a)
	}
	return answers
}

// check runs the start as the Starter does, and returns the first broken rule.
func (s situation) check() string {
	f := Facts{Flags: s.flags(), Disk: s.disk()}
	var book AddressBook
	var d Decision
	early, late := s.network(true), s.network(false)
	for _, network := range []map[string]Facts{nil, early, early, late, late} {
		f.Answers = round(f, &book, network)
		if s.meta == old && f.Disk.Cluster != "" && f.anyGreeting(f.Disk.MayTestify) {
			f.Disk.Damage = storage.ErrDamaged
		}
		d = Decide(f)
		f.SawCluster = f.SawCluster || d.ClusterExists
		f.Running = d.Action == Resume && network != nil
		if d.Damage != nil {
			f.Disk.Damage = d.Damage
			f.Disk.Identity = storage.Identity{Node: "n3", Incarnation: "new"}
		}
		for node, address := range d.Addresses {
			book.Learn(node, address, f.Disk.Map)
		}
		if broken := s.checkSafety(f, d, network); broken != "" {
			return broken
		}
	}
	return s.checkProgress(f, d, &book)
}

func (s situation) remembersAll() bool {
	return s.identity == sound && (s.saved == sound || s.saved == old) && (s.meta == sound || s.meta == old)
}

func (s situation) checkSafety(f Facts, d Decision, network map[string]Facts) string {
	isOwn := func(address string) bool { return strings.HasPrefix(network[address].Disk.Incarnation, "own") }
	ownAnswers := isOwn(s.address(0)) || isOwn(s.address(1))
	nothingIsLeft := s.saved == missing && s.groups == missing && s.peers == [2]condition{empty, empty} && len(network) == 2
	switch d.Action {
	case Form:
		if !nothingIsLeft || s.meta != missing {
			return "it forms a second cluster"
		}
	case Resume:
		isLikeAFirstStart := nothingIsLeft && s.history == grown && s.meta != missing
		if !s.remembersAll() && !isLikeAFirstStart || s.meta == old && ownAnswers {
			return "it votes, although it has forgotten"
		}
	case Rejoin:
		canTell := ownAnswers || f.Disk.Map.Epoch != 0
		if ownAnswers && f.Disk.Incarnation == "own-disk-n3" {
			return "it applies under its old incarnation"
		}
		if canTell && slices.ContainsFunc(d.Via, func(address string) bool { return !isOwn(address) }) {
			return "it applies at another cluster"
		}
	case Exit:
		if s.peers != [2]condition{foreign, foreign} || len(network) < 2 {
			return fmt.Sprint("it exits, although its cluster may return: ", d.Err)
		}
	case Wait:
		if d.Reason == "" && len(d.Missing) == 0 {
			return "it waits without a reason"
		}
	}
	return ""
}

func (s situation) checkProgress(f Facts, d Decision, book *AddressBook) string {
	if s.remembersAll() && s.meta == sound && d.Action != Resume {
		return "it does not use its sound directory"
	}
	for i, kind := range s.peers {
		switch {
		case kind != sound && kind != moved:
		case d.Action == Resume && book.Address(nodeIDs[i], f.Disk.Map, f.Flags) != s.address(i):
			return "it does not find " + nodeIDs[i]
		case d.Action != Resume && !slices.Contains(d.Via, s.address(i)):
			return "it does not apply at " + nodeIDs[i]
		}
	}
	return ""
}

// pick takes the lowest digit off a number whose base is the number of choices.
func pick[T any](number *int, choices ...T) T {
	choice := choices[*number%len(choices)]
	*number /= len(choices)
	return choice
}

func TestEveryStart(t *testing.T) {
	failures := map[string][]situation{}
	stride := 1
	if testing.Short() {
		stride = 13 // it divides no number of choices
	}
	for next := 0; ; next += stride {
		number := next
		var s situation
		for _, file := range []*condition{&s.identity, &s.saved, &s.meta, &s.groups} {
			*file = pick(&number, sound, missing, old, damaged)
		}
		for i := range s.peers {
			s.peers[i] = pick(&number, sound, silent, empty, moved, foreign)
			s.late[i] = pick(&number, false, true)
		}
		s.history = pick(&number, founded, foundedBoth, grown, joined)
		if number > 0 {
			t.Logf("%d situations", next/stride)
			break
		}
		if broken := s.check(); broken != "" {
			failures[broken] = append(failures[broken], s)
		}
	}
	for _, broken := range slices.Sorted(maps.Keys(failures)) {
		t.Errorf("%s, in %d situations such as %+v", broken, len(failures[broken]), failures[broken][0])
	}
}
