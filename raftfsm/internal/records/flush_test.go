package records_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/raftfsm/internal/flushmark"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/rule"
)

func TestFlushKeyIsThatOfAGroupsOwnRecord(t *testing.T) {
	t.Parallel()
	if want := op.AttachedKey(0, op.TermKind, []byte("flush")); flushmark.Key != string(want) {
		t.Errorf("got %q, want %q", flushmark.Key, want)
	}
}

func TestRoomOfFlushedKeysIsFree(t *testing.T) {
	t.Parallel()
	const keys = 900 // they nearly fill a MiB
	for name, f := range map[string]*raftfsm.FSM{
		"eviction":              Flushable(1<<20, rule.StringsLRU),
		"eviction under rules":  Flushable(1<<20, rule.AllKeysLRU),
		"no eviction":           Flushable(1<<20, rule.NoEviction),
		"a quota":               Flushable(8<<20, rule.AllKeysLRU, rule.Rule{Prefix: "@db1:", MaxBytes: 1 << 20}),
		"a quota that is fixed": Flushable(8<<20, rule.AllKeysLRU, rule.Rule{Prefix: "@db1:", Evict: "never", MaxBytes: 1 << 20}),
	} {
		Do(t, f, 1, Kilo("the oldest", 0), PushKilos("@db1:list", keys/3))
		for i := range keys / 2 {
			Do(t, f, 1, Kilo("@db1:old", i))
		}
		Do(t, f, 1, FlushOf(1<<1, 0))
		for i := range keys {
			if err := Do(t, f, 1, Kilo("@db1:new", i))[0].Err; err != nil {
				t.Fatalf("%s: write %d: %v", name, i, err)
			}
		}
		if got := f.Stats(); got.Keys != keys+1 || got.Evicted != 0 {
			t.Errorf("%s: %d keys, and %d were evicted; want %d and 0", name, got.Keys, got.Evicted, keys+1)
		}
	}
}

// TestReplicasRemoveFlushedKeysInOneOrder: a restored replica has another layout in memory, and has lost its position.
func TestReplicasRemoveFlushedKeysInOneOrder(t *testing.T) {
	t.Parallel()
	f := Flushable(1<<30, rule.StringsLRU)
	for i := range 3000 {
		Do(t, f, 1, Set(fmt.Sprintf("@db%d:{tag}%d", 1+i%3, i), "v"))
	}
	Do(t, f, 1, FlushOf(1<<1, 100))
	SweepAll(t, f) // some leaves of the table stay emptier than after a restore
	Do(t, f, 1, FlushOf(1<<2, 0))
	for i := 0; f.Usage().SweepDue(0); i++ {
		other := Restored(t, Persist(t, TakeSnapshot(t, f)))
		entry := EntryOf(1, nil, Set(fmt.Sprintf("@db2:{tag}%d", 1+3*i), "new"), groupop.Sweep{Limit: 150})
		ApplyEntry(t, f, entry)
		ApplyEntry(t, other, entry)
		if f.Mark() != other.Mark() {
			t.Fatalf("the replicas differ after sweep %d", i)
		}
	}
}

// TestSweepOfASmallDatabaseIsShort: it finds few flushed keys among many others.
func TestSweepOfASmallDatabaseIsShort(t *testing.T) {
	t.Parallel()
	const slots, others = 20, 400
	f := Flushable(1<<30, rule.StringsLRU)
	for slot := range slots {
		writes := []op.Write{Set(fmt.Sprintf("@db1:{%d}", slot), "v")}
		for i := range others {
			writes = append(writes, Set(fmt.Sprintf("{%d}%d", slot, i), "v"))
		}
		Do(t, f, 1, writes...)
	}
	Do(t, f, 1, FlushOf(1<<1, 100))
	if got := Do(t, f, 1, groupop.Sweep{Limit: 100})[0].Number; got != 100 {
		t.Errorf("the sweep reports %d steps, want 100, so that the next one follows", got)
	}
	got := 0
	for slot := range uint16(op.Slots) {
		got += f.State().Records().Keys().FlushedIn(slot)
	}
	if got != slots-2 {
		t.Errorf("%d flushed keys are left, want %d", got, slots-2)
	}
}

func TestFlushTouchesNoKeys(t *testing.T) {
	t.Parallel()
	f := Flushable(1<<30, rule.StringsLRU)
	Fill(t, f, 2000, 1)
	var touched atomic.Int64
	f.Usage().CountRecords(&touched)
	Do(t, f, 1, FlushOf(AllDatabases, 1024))
	if keys := Scanned(f); len(keys) > 0 || touched.Load() > 10 {
		t.Errorf("a flush and a scan touch %d records, and leave %d keys; want at most 10, and none", touched.Load(), len(keys))
	}
}

func TestFlushRemovesMediaTypesAndPages(t *testing.T) {
	t.Parallel()
	media := func(key string) string { return string(op.XXHash.MediaKey([]byte(key))) }
	for databases, others := range map[uint16][]string{1: {"@db1:k", media("@db1:k"), media("orphan")}, AllDatabases: nil} {
		f := Flushable(1<<30, rule.StringsLRU)
		Do(t, f, 1, PushKilos("list", 50), Set(media("orphan"), "type"))
		for _, key := range []string{"k", "again", "@db1:k"} {
			Do(t, f, 1, Set(key, "v"), Set(media(key), "type"))
		}
		Do(t, f, 1, FlushOf(databases, 0))
		if got := BackedUp(t, Persist(t, TakeSnapshot(t, f))); slices.ContainsFunc(got, func(key string) bool {
			return op.KindOf([]byte(key)) != op.MediaKind && !slices.Contains(others, key)
		}) {
			t.Errorf("databases %b: a backup has %q", databases, got)
		}
		Do(t, f, 1, Set(media("again"), "new type"), Set("again", "v"))
		SweepAll(t, f)
		want := slices.Sorted(slices.Values(append(others, "again", media("again"))))
		if got := BackedUp(t, Persist(t, TakeSnapshot(t, f))); !slices.Equal(got, want) {
			t.Errorf("databases %b: %q are left, want %q", databases, got, want)
		}
	}
}

func TestFlushedKeysStayAbsentInBothHalvesOfASplit(t *testing.T) {
	t.Parallel()
	parent := Flushable(1<<30, rule.StringsLRU)
	Fill(t, parent, 200, 1)
	captured, at, _, err := parent.Snapshots().CaptureChild(7, 1)
	if err != nil {
		t.Fatal(err)
	}
	child := Restored(t, Persist(t, captured))
	split := groupop.Split{Change: 7, Child: 5, Slots: []groupop.SlotRun{{First: op.Slots / 2, Last: op.Slots - 1}}}
	for _, o := range []op.Write{FlushOf(AllDatabases, 0), Set("k1", "new"), split} {
		entry := EntryOf(1, nil, o)
		ApplyEntry(t, parent, entry)
		Do(t, child, 1, groupop.Inherit{After: at, Index: parent.Applied(), Entry: entry})
		at = parent.Applied()
	}
	if res := Do(t, parent, 1, FlushOf(AllDatabases, 0))[0]; !res.Err.Is(op.ErrUnavailable) {
		t.Errorf("a flush of slots that have moved: %+v, want a refusal", res)
	}
	Do(t, parent, 1, groupop.EndSplit{Change: 7, Gone: true})
	var keys []string
	records := 0
	for _, f := range []*raftfsm.FSM{parent, child} {
		for f.Shedding() {
			Do(t, f, 1, groupop.Sweep{Limit: 1})
		}
		snapshot := Persist(t, TakeSnapshot(t, f))
		keys = append(keys, BackedUp(t, snapshot)...)
		f = Restored(t, snapshot)
		SweepAll(t, f)
		records += f.State().Records().Cache().Len()
	}
	if !slices.Equal(keys, []string{"k1"}) || records != 1 {
		t.Errorf("the groups have %q, and keep %d records; want k1 alone", keys, records)
	}
}

func TestFlushDoesNotHideTheRecordsOfALaterRestore(t *testing.T) {
	t.Parallel()
	f := Flushable(1<<30, rule.StringsLRU)
	Fill(t, f, 10, 1)
	Do(t, f, 1, FlushOf(AllDatabases, 0), Refill(9, "restored", "v"))
	if res := Do(t, f, 1, groupop.Suspend{Restore: 9, Blank: true})[0]; res.Unmet {
		t.Fatalf("a flushed group is not blank: %+v", res)
	}
	Do(t, f, 1, groupop.EndRestore{Restore: 9, Done: true})
	if got := Scanned(Restored(t, Persist(t, TakeSnapshot(t, f)))); !slices.Equal(got, []string{"restored"}) {
		t.Errorf("got %q, want the restored key", got)
	}
}

func TestRemovalOfAFlushedKeyIsNoWriteForAWatch(t *testing.T) {
	t.Parallel()
	f := Flushable(1<<30, rule.StringsLRU)
	Do(t, f, 1, Set("swept", "v"), Set("written", "v"), FlushOf(1, 0))
	swept, written := f.Reads().WatchKey([]byte("swept")), f.Reads().WatchKey([]byte("written"))
	_, version, _ := swept.Status(t.Context(), 0)
	Do(t, f, 1, Set("written", "again"))
	SweepAll(t, f)
	if index, next, _ := swept.Status(t.Context(), 0); index != 0 || next != version {
		t.Errorf("the swept key: written at %d, next version %d; want 0 and %d", index, next, version)
	}
	if index, _, _ := written.Status(t.Context(), 0); index != 2 {
		t.Errorf("the other key: written at %d, want 2", index)
	}
}

func TestFeedIsIncompleteUntilFlushedKeysAreRemoved(t *testing.T) {
	t.Parallel()
	f := Flushable(1<<30, rule.StringsLRU)
	Do(t, f, 1, Set("k", "v"))
	Do(t, f, 1, FlushOf(1, 0))
	waiting := op.Follow{Prefix: true, From: op.Cursor{Index: 2}, Limit: 9, Wait: 100}
	if res, _, _, ready := f.Reads().Await(waiting, 0, func() {}); !ready || res.Version != 2 || res.Found {
		t.Errorf("a waiting read: ready %v, %+v; want the index of the flush", ready, res)
	}
	proof := op.Follow{Prefix: true, From: op.Cursor{Index: 3}, Limit: 9}
	if res := Read(f, proof, 0, nil); !res.Found {
		t.Errorf("before the sweep: %+v, want more to come", res)
	}
	SweepAll(t, f)
	res := Read(f, proof, 0, nil)
	events, _ := op.DecodeEvents(res.Detail)
	if res.Found || res.Version != 0 || len(events) != 1 || events[0].Why != op.WhyDeleted {
		t.Errorf("after the sweep: %+v with %+v, want one deletion and no more", res, events)
	}
}

// TestAFlushFreesAllFormats: strings in pages, inline collections and trees. A key that is written again begins empty.
func TestAFlushFreesAllFormats(t *testing.T) {
	t.Parallel()
	f := Flushable(1<<30, rule.NoEviction)
	push := func(key string, bytes int) op.Element {
		return op.Element{Key: []byte(key), Name: []byte("rpush"), Args: [][]byte{make([]byte, bytes)}}
	}
	splice := func(key string, bytes int) op.Splice {
		return op.Splice{Key: []byte(key), At: op.AtEnd, Part: slices.Repeat([]byte{1}, bytes), Max: 1 << 20}
	}
	Do(t, f, 1000, push("inline", 5), push("batch", 5), push("tree", 5000), push("tree", 5000), splice("paged", 200_000), splice("other", 200_000))
	Do(t, f, 1000, FlushOf(AllDatabases, 0))
	for i, res := range Do(t, f, 1000, push("inline", 5), push("tree", 5), splice("paged", 1)) {
		if res.Number != 1 {
			t.Errorf("write %d after the flush: %+v, want the length 1", i, res)
		}
	}
	batch := Do(t, f, 1000, txnop.Series{Ops: []op.Op{push("batch", 5), push("batch", 5), push("batch", 5)}})[0]
	if last := batch.Results[2]; last.Number != 3 {
		t.Errorf("a batch after the flush: %+v, want the length 3", last)
	}
	for range 10 {
		Do(t, f, 1001, groupop.Sweep{Limit: 512})
	}
	if stats := f.Stats(); stats.Keys != 4 || stats.Bytes > 600 {
		t.Errorf("%d keys and %d bytes are left, want the four new ones", stats.Keys, stats.Bytes)
	}
}
