package state_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// restoreInto gives f the records of a backup, as ringraft snapshot restore does.
func restoreInto(t Failer, f *raftfsm.FSM, backup []byte, restore uint64, now int64) {
	t.Helper()
	if _, err := raftfsm.Read(bytes.NewReader(backup), func(slot uint16, records []op.Adopted) error {
		records = slices.DeleteFunc(records, func(r op.Adopted) bool { return !op.KindOf(r.Key).Has(op.Restorable) })
		if len(records) > 0 {
			Do(t, f, now, groupop.Refill{Restore: restore, Adopt: groupop.Adopt{OnSlot: slot, Records: records}})
		}
		return nil
	}); err != nil {
		t.Fatalf("%v", err)
	}
	Do(t, f, now, groupop.Suspend{Restore: restore})
	Do(t, f, now, groupop.EndRestore{Restore: restore, Done: true, FreshIDs: true})
}

// revived returns the group that goes on from a replica with this snapshot.
func revived(t Failer, snapshot []byte, now int64) *raftfsm.FSM {
	t.Helper()
	state, _, err := Restored(t, snapshot).Snapshots().ReviveAt(now)
	if err != nil {
		t.Fatalf("%v", err)
	}
	return Restored(t, Persist(t, state))
}

// TestNoIDIsGivenOutTwice whichever earlier state a group goes on from, in place, in a new cluster or by a recovery. All events of that
// state can still be read, and none counts as missed.
func TestNoIDIsGivenOutTwice(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		type saved struct {
			snapshot []byte
			events   []string
		}
		f, now, restores := NewFSM(), int64(1_800_000_000_000), uint64(0)
		given, events := map[string]bool{}, []string(nil)
		note := func(kind string, id any) string {
			name := fmt.Sprint(kind, " ", id)
			if given[name] {
				t.Fatalf("%s is given out twice", name)
			}
			given[name] = true
			return name
		}
		ahead := now + rapid.SampledFrom([]int64{0, 3_600_000}).Draw(t, "the first ids are ahead of the clock by")
		giveOut := func(at int64) {
			xadd := op.Element{Key: []byte("stream"), Name: []byte("xadd"), Args: bytes.Fields([]byte("* f v")), Time: at}
			push := QueueCommand("push", collection.PushArgs(0), (&collection.Job{Body: []byte("x")}).Append(nil))
			push.Time = at
			body := fmt.Sprint("event ", len(given))
			res := Do(t, f, now, Set("k", "v"), Emit("k", []byte(body), outboxop.MaxKeep), xadd, push)
			jobs, err := res[3].Elements()
			if err != nil || res[2].Err != nil {
				t.Fatalf("%v, %v", err, res[2].Err)
			}
			note("version", res[0].Version)
			note("event", res[1].Number)
			note("entry", string(res[2].Value))
			note("job", string(jobs.List[0]))
			events = append(events, body)
		}
		giveOut(ahead)
		backups := []saved{{Persist(t, TakeSnapshot(t, f)), slices.Clone(events)}}
		for range 4 {
			for range rapid.IntRange(0, 3).Draw(t, "writes") {
				giveOut(0)
			}
			if rapid.Bool().Draw(t, "backup") {
				backups = append(backups, saved{Persist(t, TakeSnapshot(t, f)), slices.Clone(events)})
				giveOut(0)
			}
			now += 1000
			from := backups[rapid.IntRange(0, len(backups)-1).Draw(t, "from")]
			switch restores++; rapid.SampledFrom([]string{"restore", "new cluster", "recover"}).Draw(t, "how") {
			case "recover":
				f = revived(t, from.snapshot, now)
			case "new cluster":
				f = NewFSM()
				fallthrough
			default:
				restoreInto(t, f, from.snapshot, restores, now)
			}
			events = slices.Clone(from.events)
			giveOut(0)
			if got := allEvents(t, f, now); !slices.Equal(got, events) {
				t.Fatalf("the events are %q, want %q", got, events)
			}
			if got := Read(f, outboxop.ShowOutbox{Outbox: Orders, Last: op.Slots - 1}, now, nil).Number; got != int64(len(events)) {
				t.Fatalf("the outbox shows %d events, want %d", got, len(events))
			}
		}
	})
}

// TestJobNumbersDifferAfterSeriesOfRestores whose times have the same sum, while the queue's counter is ahead of the clock.
func TestJobNumbersDifferAfterSeriesOfRestores(t *testing.T) {
	t.Parallel()
	const start = 1_800_000_000_000
	push := func(f *raftfsm.FSM, now, at int64) string {
		o := QueueCommand("push", collection.PushArgs(0), (&collection.Job{Body: []byte("x")}).Append(nil))
		o.Time = at
		jobs, err := Do(t, f, now, o)[0].Elements()
		if err != nil {
			t.Fatal(err)
		}
		return string(jobs.List[0])
	}
	first := NewFSM()
	push(first, start, start+3_600_000)
	numberAfter := func(seconds ...int64) (number string) {
		f := first
		for _, s := range seconds {
			f = revived(t, Persist(t, TakeSnapshot(t, f)), start+s*1000)
			number = push(f, start+s*1000, 0)
		}
		return number
	}
	if a, b := numberAfter(1, 4), numberAfter(2, 3); a == b {
		t.Errorf("job %s is given out twice", a)
	}
}

// allEvents reads the events of the key k page by page, as a consumer does.
func allEvents(t Failer, f *raftfsm.FSM, now int64) (bodies []string) {
	t.Helper()
	slot := op.XXHash.SlotOf([]byte("k"))
	for ask := (outboxop.ReadEvents{Outbox: Orders, First: slot, Last: slot, From: slot, Limit: 2}); ; {
		parts, err := outboxop.DecodeEventParts(Read(f, ask, now, nil).Detail)
		if err != nil || len(parts) == 0 {
			return bodies
		}
		if parts[0].Missed != 0 {
			t.Fatalf("%d events count as missed", parts[0].Missed)
		}
		for _, e := range parts[0].Events {
			bodies, ask.After = append(bodies, string(e.Body)), e.Number
		}
	}
}

// TestEventsThatEndBeforeAGapCountAsMissed, and the numbers of the gap do not.
func TestEventsThatEndBeforeAGapCountAsMissed(t *testing.T) {
	t.Parallel()
	const start = 1_800_000_000_000
	f := NewFSM()
	Do(t, f, start, Emit("k", []byte("a"), 5000), Emit("k", []byte("b"), 5000))
	f = revived(t, Persist(t, TakeSnapshot(t, f)), start+1000)
	Do(t, f, start+1000, Emit("k", []byte("c"), 5000), Emit("k", []byte("d"), 60_000))
	if bodies, missed := Unread(t, f, start+10_000, "mail"); !slices.Equal(bodies, []string{"d"}) || missed != 3 {
		t.Errorf("the events are %q, and %d are missed; want d, and 3", bodies, missed)
	}
}

func TestTheFloorIsHigherThanAllKnownVersionsWhateverTheClockSays(t *testing.T) {
	t.Parallel()
	const known = 1_800_000_000_000_000
	for _, now := range []int64{0, known / 1000, known/1000 + 1, 1 << 60} {
		if floor := groupop.FloorAbove(known, now); floor <= known || floor >= 1<<53 {
			t.Errorf("at %d, the floor is %d", now, floor)
		}
	}
}
