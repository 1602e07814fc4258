package raftfsm_test

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/raftfsm/internal/ownership"
)

// TestChildHasWhatItsParentHad: a child begins with a copy, gets the parent's entries, some of them twice, and has the same
// state at each of them. After the split each slot has one owner, with all that was there, and sweeps leave nothing behind.
func TestChildHasWhatItsParentHad(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		parent, now := Limited(2000), int64(1000)
		apply := func(f *raftfsm.FSM) []byte {
			e := anyEntry(now, f.State().Sessions().Opened()).Draw(t, "entry")
			now = max(now, e.time)
			ApplyEntry(t, f, e.encode())
			return e.encode()
		}
		for range rapid.IntRange(0, 8).Draw(t, "before") {
			apply(parent)
		}
		const change, child = 7, 5
		captured, at, first, err := parent.Snapshots().CaptureChild(change, 99)
		if err != nil {
			t.Fatalf("%v", err)
		}
		next := Restored(t, Persist(t, captured))
		if next.Applied() != first {
			t.Fatalf("the child begins at %d, want %d", next.Applied(), first)
		}
		if res := Get(next, "a", now); !res.Err.Is(op.ErrUnavailable) {
			t.Fatalf("a child that is being made answers %+v", res)
		}
		give := func(o groupop.Inherit, want uint64) {
			if res := Do(t, next, now+1_000_000, o)[0]; uint64(res.Number) != want {
				t.Fatalf("entry %d after %d: the child has %d, want %d", o.Index, o.After, res.Number, want)
			}
		}
		sameState := func() {
			if got, want := stateOf(next), stateOf(parent); got != want {
				t.Fatalf("the child's state:\n%s\nthe parent's:\n%s", got, want)
			}
		}
		sameState()
		last := groupop.Inherit{After: at, Index: at}
		for range rapid.IntRange(0, 8).Draw(t, "after") {
			last = groupop.Inherit{After: at, Index: parent.Applied() + 1, Entry: apply(parent)}
			give(groupop.Inherit{After: last.Index, Index: last.Index + 1, Entry: last.Entry}, at) // one is missing
			give(last, last.Index)
			give(last, last.Index)
			Do(t, next, now+2_000_000, Set("a", "not from the parent"))
			if rapid.IntRange(0, 3).Draw(t, "restarts") == 0 {
				next = Restored(t, Persist(t, TakeSnapshot(t, next)))
			}
			at = last.Index
			sameState()
		}
		if rapid.IntRange(0, 3).Draw(t, "a transaction is open") == 0 {
			a := AttemptOf(1, 1)
			a.Deadline = now + 1000
			last = groupop.Inherit{After: at, Index: parent.Applied() + 1, Entry: EntryOf(now, nil, txnop.Prepare{Attempt: a, Ops: []op.Op{Set("a", "1")}})}
			ApplyEntry(t, parent, last.Entry)
			give(last, last.Index)
			at = last.Index
		}
		split := groupop.Split{Change: change, Child: child, Slots: []groupop.SlotRun{{First: 0, Last: op.XXHash.SlotOf([]byte("a"))}, {First: 4000, Last: 4095}}}
		encoded := EntryOf(now, nil, split)
		locked := parent.State().NumLocked() > 0
		if res := ApplyEntry(t, parent, encoded)[0]; res.Unmet != locked {
			t.Fatalf("%+v with %d locked keys", res, parent.State().NumLocked())
		}
		Do(t, next, now, groupop.Inherit{After: at, Index: parent.Applied(), Entry: encoded})
		if locked {
			sameState()
			return
		}
		bothServe(t, parent, next, now, ownership.SetOf(split.Slots))
	})
}

// TestAChildIsAheadOfItsParentAfterALongSplit: a read that waits for an index of the parent is answered by the child at once.
func TestAChildIsAheadOfItsParentAfterALongSplit(t *testing.T) {
	t.Parallel()
	captured, at, _, err := Limited(2000).Snapshots().CaptureChild(7, 99)
	if err != nil {
		t.Fatal(err)
	}
	child := Restored(t, Persist(t, captured))
	index := at + 3600*100_000 // an hour of writes, each in an entry of its own
	split := groupop.Split{Change: 7, Child: 5, Slots: []groupop.SlotRun{{First: 0, Last: 99}}}
	Do(t, child, 1000, groupop.Inherit{After: at, Index: index, Entry: EntryOf(1000, nil, split)})
	if since := child.Lineage().Since; since != index || child.Applied() <= since {
		t.Errorf("the child is at %d after a split at %d, want it beyond one at %d", child.Applied(), since, index)
	}
}

// bothServe checks that each slot is served by one of the two, and that nothing of the other's is left after sweeps.
func bothServe(t *rapid.T, parent, child *raftfsm.FSM, now int64, moved ownership.Set) {
	before := map[string]op.Result{}
	for _, key := range someKeys {
		at := op.XXHash.SlotOf([]byte(key))
		with, without := parent, child
		if moved.Has(at) {
			with, without = child, parent
		}
		if res := Get(without, key, now); !res.Err.Is(op.ErrUnavailable) {
			t.Fatalf("the other group answers %q with %+v", key, res)
		}
		if res := Do(t, without, now, Set(key, "x"))[0]; !res.Err.Is(op.ErrUnavailable) {
			t.Fatalf("the other group takes %q: %+v", key, res)
		}
		before[key] = Get(with, key, now)
		if before[key].Err != nil {
			t.Fatalf("%q: %v", key, before[key].Err)
		}
		before[key] = op.Result{Found: before[key].Found, Value: bytes.Clone(before[key].Value), Version: before[key].Version}
	}
	if parent.Usage().SweepDue(0) && parent.State().Records().Owned().HasForeign() {
		t.Fatalf("the parent forgets slots that it may get back")
	}
	if rapid.Bool().Draw(t, "given up") {
		Do(t, parent, now, groupop.EndSplit{Change: parent.Lineage().Split})
		for key, want := range before {
			if res := Get(parent, key, now); res.Found != want.Found || !bytes.Equal(res.Value, want.Value) || res.Version != want.Version {
				t.Fatalf("%q is %+v after the split was given up, want %+v", key, res, want)
			}
		}
		return
	}
	Do(t, parent, now, groupop.EndSplit{Change: parent.Lineage().Split, Gone: true})
	for _, f := range []*raftfsm.FSM{parent, child} {
		for i := 0; f.State().Records().Owned().HasForeign(); i++ {
			if !f.Usage().SweepDue(0) || i > 1000 {
				t.Fatalf("records of other groups stay")
			}
			Do(t, f, now, groupop.Sweep{Limit: 3})
		}
		for slot := range uint16(op.Slots) {
			for _, r := range Items(CacheOf(f.State()), slot) {
				if f.State().Records().Owned().Gone.Has(slot) && op.KindOf(r.Key) != op.TermKind {
					t.Fatalf("%q stays in slot %d", r.Key, slot)
				}
			}
		}
		if got := Recount(t, f) + f.State().Records().Owned().Term(); got != f.State().Digest() {
			t.Fatalf("digest %016x, want %016x", f.State().Digest(), got)
		}
		again := Restored(t, Persist(t, TakeSnapshot(t, f)))
		if Dump(again) != Dump(f) || again.Lineage() != f.Lineage() {
			t.Fatalf("a snapshot of a divided group is restored as another state")
		}
	}
	const kept, left = 3999, 4000 // slots
	old, young := Do(t, parent, now, op.OpenSession{OnSlot: kept, TTL: op.MinSessionTTL})[0], Do(t, child, now, op.OpenSession{OnSlot: left, TTL: op.MinSessionTTL})[0]
	if old.Number == young.Number && old.Err == nil {
		t.Fatalf("both groups give a new session the id %d", old.Number)
	}
}

// stateOf is dump without the index and the ownership.
func stateOf(f *raftfsm.FSM) string {
	owns := *f.State().Records().Owned()
	f.State().Records().SetOwned(ownership.Slots{})
	defer f.State().Records().SetOwned(owns)
	_, rest, _ := bytes.Cut([]byte(Dump(f)), []byte(" "))
	_, rest, _ = bytes.Cut(rest, []byte(" "))
	return string(rest)
}
