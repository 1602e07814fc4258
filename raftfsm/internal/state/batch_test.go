package state_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// Client tracking with NOLOOP would miss the write of another client if the feed had only the last change of a batch.
func TestEachChangeOfABatchHasAVersionAndAnEvent(t *testing.T) {
	t.Parallel()
	f := raftfsm.New(raftfsm.Config{Settings: WithCompact(true)})
	created := Do(t, f, 1, Element("s", "sadd a"), op.Expire{Key: []byte("s"), TTL: 99})[1].Version
	stamp, cursor := f.State().Records().Cache().Stamp(), op.Cursor{Index: f.Applied() + 1}
	var series txnop.Series
	for _, member := range []string{"a", "b", "b", "c", "a"} {
		series.Ops = append(series.Ops, Element("s", "sadd", member))
	}
	var got []uint64
	for _, res := range Do(t, f, 2, series)[0].Results {
		got = append(got, res.Version-created)
	}
	if want := []uint64{0, 1, 1, 2, 2}; !slices.Equal(got, want) {
		t.Errorf("versions since the creation: %d; want %d", got, want)
	}
	var want []byte
	for n := range uint64(2) {
		at := cursor
		at.Number += n
		want = op.AppendEvent(want, &op.Event{At: at, Why: op.WhySet, Key: []byte("s"), Version: created + 1 + n, Deadline: 100, Large: true})
	}
	events := f.State().Records().Observers().Feed().Events(op.Follow{From: cursor, Key: []byte("s"), Limit: 9})
	if !bytes.Equal(events.Encoded, want) {
		t.Errorf("events %x; want %x", events.Encoded, want)
	}
	root, _ := f.State().Peek([]byte("s"))
	if stored := f.State().Records().Cache().Stamp() - stamp; stored != 1 || root.Version != created+2 {
		t.Errorf("%d records stored, version %d; want 1 and %d", stored, root.Version, created+2)
	}
}

func TestABatchKeepsTheLimitsOfASeries(t *testing.T) {
	t.Parallel()
	f, value := raftfsm.New(raftfsm.Config{Settings: WithCompact(true)}), strings.Repeat("v", txnop.SeriesAnswer/4-100)
	var pushes, pops txnop.Series
	for range 100 {
		pushes.Ops = append(pushes.Ops, Element("l", "rpush", value))
		pops.Ops = append(pops.Ops, Element("l", "lpop"))
	}
	Do(t, f, 1, pushes)
	if held := f.State().Workspace().MemoryHeld(); held == 0 || held > 300<<10 {
		t.Errorf("the workspace keeps %d bytes; want some, and at most 300 KiB", held)
	}
	if got := len(Do(t, f, 2, pops)[0].Results); got != 5 {
		t.Errorf("%d pops were done; want 5", got)
	}
}

func TestEventsOfABatchHaveTheirDeadlineInWallTime(t *testing.T) {
	t.Parallel()
	f := raftfsm.New(raftfsm.Config{Settings: WithCompact(true)})
	Do(t, f, 1, groupop.SetClock{Epoch: 1, WallOffset: 5000}, Element("s", "sadd a"), op.Expire{Key: []byte("s"), TTL: 99})
	cursor := op.Cursor{Index: f.Applied() + 1}
	Do(t, f, 2, txnop.Series{Ops: []op.Op{Element("s", "sadd b"), Element("s", "sadd c"), Element("s", "sadd d")}})
	page := f.State().Records().Observers().Feed().Events(op.Follow{From: cursor, Key: []byte("s"), Limit: 9})
	events, err := op.DecodeEvents(page.Encoded)
	if err != nil || len(events) != 3 {
		t.Fatalf("%d events, %v; want 3", len(events), err)
	}
	for i, e := range events {
		if e.Deadline != 5100 {
			t.Errorf("event %d has the deadline %d, want 5100", i, e.Deadline)
		}
	}
}
