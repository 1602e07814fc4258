package split

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/internal/group"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/internal/timing"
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
			p := &Parent{group: &group.Group{FSM: raftfsm.New(raftfsm.Config{})}, copied: parentCopy{change: 5, id: own}, progress: progress{change: 5, since: time.Now().Add(-test.age)}}
			p.group.Log = slog.New(slog.DiscardHandler)
			p.end = func(_ context.Context, c meta.ChangeEnd) error { c.Why = ""; ended = append(ended, c); return nil }
			p.ask = func(_ context.Context, node string, kind peercall.Kind, _, a any) error {
				if kind == peercall.ParentEntries {
					*a.(*ChildStatus) = ChildStatus{Copy: test.copies[node[0]-'a']}
				}
				return nil
			}
			p.Advance(t.Context(), placement.Group{ID: 1, Change: change})
			if got := len(ended) == 1 && ended[0].ID == 5 && !ended[0].Done; got != test.ends || len(ended) > 1 {
				t.Errorf("ended: %+v, want it given up: %t", ended, test.ends)
			}
		})
	}
}

// TestSlotsStayIfTheChildDoesNotAnswer, though the parent has given them up.
func TestSlotsStayIfTheChildDoesNotAnswer(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var ended []meta.ChangeEnd
		p := &Parent{group: &group.Group{FSM: raftfsm.New(raftfsm.Config{})}}
		p.group.Log = slog.New(slog.DiscardHandler)
		p.end = func(_ context.Context, c meta.ChangeEnd) error { c.Why = ""; ended = append(ended, c); return nil }
		p.ask = func(context.Context, string, peercall.Kind, any, any) error { return op.ErrUnavailable }
		c := &placement.Change{ID: 5, Child: &placement.Child{Group: 2, Replicas: []placement.Replica{{Node: "a"}}}}
		if err := p.handOverSlots(t.Context(), c, nil, time.Now()); err != nil || len(ended) != 1 || ended[0].ID != 5 || ended[0].Done {
			t.Errorf("%v, ended: %+v, want it given up", err, ended)
		}
	})
}
