package shard

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/bubble"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/timing"
	"github.com/ringraft/ringraft/shard/storage"
)

// TestASplitWithoutProgressIsGivenUp, so that the next plan can begin another one.
func TestASplitWithoutProgressIsGivenUp(t *testing.T) {
	t.Parallel()
	const own, other = 7, 8
	change := &placement.Change{ID: 5, Child: &placement.Child{Group: 2, Replicas: []placement.Replica{{Node: "a"}, {Node: "b"}, {Node: "c"}}}}
	for name, test := range map[string]struct {
		copies []uint64 // that the child's replicas have
		age    time.Duration
		ends   bool
	}{
		"a replica still reads the copy":              {copies: []uint64{own, 0, own}},
		"a replica never gets the copy":               {copies: []uint64{own, 0, own}, age: timing.ChangeTimeout + 1, ends: true},
		"the leader before has begun with other ones": {copies: []uint64{own, other, other}, ends: true},
		"the same, and one has none yet":              {copies: []uint64{0, other, other}, ends: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var ended []meta.ChangeEnd
			sp := &splitter{fsm: raftfsm.New(raftfsm.Config{}), copied: parentCopy{change: 5, id: own}, progress: splitProgress{change: 5, since: time.Now().Add(-test.age)}}
			sp.log = slog.New(slog.DiscardHandler)
			sp.end = func(_ context.Context, c meta.ChangeEnd) error { c.Why = ""; ended = append(ended, c); return nil }
			sp.ask = func(_ context.Context, node string, kind callKind, _, a any) error {
				if kind == callInherit {
					*a.(*childReplica) = childReplica{Copy: test.copies[node[0]-'a']}
				}
				return nil
			}
			sp.advance(t.Context(), placement.Group{ID: 1, Change: change})
			if got := len(ended) == 1 && ended[0].ID == 5 && !ended[0].Done; got != test.ends || len(ended) > 1 {
				t.Errorf("ended: %+v, want it given up: %t", ended, test.ends)
			}
		})
	}
}

// TestANodeThatReadsItsLogsTakesNoNewGroup: it was restarted during a split, and its map still has the change.
func TestANodeThatReadsItsLogsTakesNoNewGroup(t *testing.T) {
	t.Parallel()
	store, err := storage.OpenUnread(t.TempDir(), storage.Config{Node: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	n, err := New(Config{ID: "n1", Native: "n1", Peer: "n1", Store: store, Join: []string{"n2"}})
	if err != nil {
		t.Fatal(err)
	}
	m := threeNodes(t)
	replicas := []placement.Replica{{Node: "n1", Generation: 5}}
	m.Groups[0].Change = &placement.Change{ID: 5, Child: &placement.Child{Group: 3, Replicas: replicas}}
	n.cluster.update(m)
	if err := n.peers.askAny(t.Context(), "n1", callSeed, seeding{Group: 3, Generation: 5, Replicas: replicas, Index: 9, Node: "n2"}, new(childReplica)); !notHandled(err) {
		t.Errorf("the call ends with %v, want a refusal", err)
	}
	if err := n.Close(); err != nil { // waits for work in the background
		t.Error(err)
	}
	if stored, _ := store.Stored(); len(stored) > 0 {
		t.Errorf("it has stored %v", stored)
	}
}

// TestSlotsStayIfTheChildDoesNotAnswer, though the parent has given them up.
func TestSlotsStayIfTheChildDoesNotAnswer(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var ended []meta.ChangeEnd
		sp := &splitter{fsm: raftfsm.New(raftfsm.Config{})}
		sp.log = slog.New(slog.DiscardHandler)
		sp.end = func(_ context.Context, c meta.ChangeEnd) error { c.Why = ""; ended = append(ended, c); return nil }
		sp.ask = func(context.Context, string, callKind, any, any) error { return op.ErrUnavailable }
		c := &placement.Change{ID: 5, Child: &placement.Child{Group: 2, Replicas: []placement.Replica{{Node: "a"}}}}
		if err := sp.handOverSlots(t.Context(), c, nil, time.Now()); err != nil || len(ended) != 1 || ended[0].ID != 5 || ended[0].Done {
			t.Errorf("%v, ended: %+v, want it given up", err, ended)
		}
	})
}

// TestTheMapTellsHowASplitHasEnded, but not while it has the change, nor if it is from before.
func TestTheMapTellsHowASplitHasEnded(t *testing.T) {
	t.Parallel()
	line := raftfsm.Lineage{Split: 5, Since: 100, Open: true}
	group := func(id, parent, since, change uint64) placement.Group {
		g := placement.Group{ID: id, Parent: parent, Since: since}
		if change != 0 {
			g.Change = &placement.Change{ID: change}
		}
		return g
	}
	for name, test := range map[string]struct {
		epoch  uint64
		groups []placement.Group
		known  bool
		gone   bool
	}{
		"from before the change":               {4, []placement.Group{group(1, 0, 0, 0)}, false, false},
		"with the change":                      {5, []placement.Group{group(1, 0, 0, 5)}, false, false},
		"with the child":                       {6, []placement.Group{group(1, 0, 0, 0), group(2, 1, 100, 0)}, true, true},
		"with the child and the next change":   {7, []placement.Group{group(1, 0, 0, 7), group(2, 1, 100, 0)}, true, true},
		"without the child":                    {6, []placement.Group{group(1, 0, 0, 0)}, true, false},
		"with an older child":                  {6, []placement.Group{group(1, 0, 0, 0), group(2, 1, 50, 0)}, true, false},
		"with a child of another group":        {6, []placement.Group{group(1, 0, 0, 0), group(3, 2, 100, 0)}, true, false},
		"without the child, and with a change": {7, []placement.Group{group(1, 0, 0, 7)}, true, false},
	} {
		end, known := endOfSplit(line, &placement.Map{Epoch: test.epoch, Groups: test.groups}, 1)
		if want := (op.EndSplit{Change: 5, Gone: test.gone}); known != test.known || known && end != want {
			t.Errorf("a map %s: %+v, %t, want %+v, %t", name, end, known, want, test.known)
		}
	}
}
