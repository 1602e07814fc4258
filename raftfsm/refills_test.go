package raftfsm

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/rule"
)

func currentSettings(maxBytes int64) op.GroupSettings {
	return current(op.GroupSettings{MaxBytes: maxBytes})
}

// twins apply the same entries. Only one can read its log, so the other keeps the records of a restore in memory.
type twins struct {
	logged, plain *FSM
	entries       [][]byte
	reread        int
}

func newTwins(settings op.GroupSettings) *twins {
	w := &twins{logged: New(Config{Settings: settings}), plain: New(Config{Settings: settings})}
	w.logged.UseLog(func(index uint64) ([]byte, error) {
		w.reread++
		return w.entries[index-1], nil
	})
	return w
}

func (w *twins) do(t failer, time int64, ops ...op.Write) []op.Result {
	entry := entryOf(time, nil, ops...)
	w.entries = append(w.entries, entry)
	results, others := applyEntry(t, w.logged, entry), applyEntry(t, w.plain, entry)
	if fmt.Sprint(results) != fmt.Sprint(others) || w.logged.Mark() != w.plain.Mark() {
		t.Fatalf("%v: %+v at %+v with a log, %+v at %+v without", ops, results, w.logged.Mark(), others, w.plain.Mark())
	}
	return results
}

// TestARestoreFromTheLogEqualsOneFromMemory, whatever is written, expires or is configured meanwhile. The group never holds more than its limit.
func TestARestoreFromTheLogEqualsOneFromMemory(t *testing.T) {
	t.Parallel()
	const limit = 20_000
	rapid.Check(t, func(t *rapid.T) {
		w := newTwins(currentSettings(limit))
		value := strings.Repeat("v", 900)
		want := map[string]bool{}
		now := int64(1000)
		for i := range rapid.IntRange(1, 20).Draw(t, "records") {
			now += rapid.Int64Range(0, 50).Draw(t, "pause")
			record := refill(9, fmt.Sprint("new ", i), value)
			record.Records[0].Deadline = rapid.SampledFrom([]int64{0, 1100, 1 << 40}).Draw(t, "deadline")
			want[fmt.Sprint("new ", i)] = record.Records[0].Deadline != 1100
			ops := []op.Write{record}
			switch rapid.IntRange(0, 4).Draw(t, "beside") {
			case 0:
				settings := currentSettings(limit)
				settings.Eviction = op.Eviction(rapid.IntRange(0, int(rule.NoEviction)).Draw(t, "policy"))
				ops = append(ops, op.Configure{Settings: settings})
			case 1, 2, 3:
				ops = []op.Write{set(fmt.Sprint("old ", i), value+value), record}
			}
			w.do(t, now, ops...)
			if s := w.logged.state; s.restore.staged.bytesInMemory() > 0 && s.evictor.usage().Total()+s.restore.staged.bytesInMemory() > limit {
				t.Fatalf("the group holds %d and %d bytes", s.evictor.usage().Total(), s.restore.staged.bytesInMemory())
			}
		}
		if _, err := w.logged.Snapshot(); err == nil || w.logged.MaySnapshot() {
			t.Fatal("a snapshot could drop the records from the log")
		}
		dropped := w.logged.state.restore.staged.state == nil
		w.do(t, now, op.Suspend{Restore: 9})
		w.do(t, now, op.EndRestore{Restore: 9, Done: true, FreshIDs: true})
		if dropped != (w.reread > 0) || dump(w.logged) != dump(w.plain) {
			t.Fatalf("dropped: %t, %d entries were read again, and the states are\n%s\nand\n%s", dropped, w.reread, dump(w.logged), dump(w.plain))
		}
		for key, found := range want {
			if res := get(w.logged, key, 5000); res.Found != found {
				t.Fatalf("%s is %+v, want it found: %t", key, res, found)
			}
		}
		w.do(t, now, op.Sweep{Limit: 1})
		if !w.logged.SnapshotOutdated() || !w.logged.MaySnapshot() {
			t.Fatal("no snapshot is due after the restore")
		}
	})
}

func TestARestoreThatDoesNotFitIsRefused(t *testing.T) {
	t.Parallel()
	w := newTwins(currentSettings(2000))
	value := strings.Repeat("v", 900)
	results := w.do(t, 1000, refill(9, "a", value), refill(9, "b", value), refill(9, "c", value))
	if results[1].Err != nil || !results[2].Err.Is(op.ErrOutOfMemory) {
		t.Errorf("the results are %+v, want the third to be out of memory", results)
	}
}

func TestAReplicaHaltsIfItsLogLacksTheRecordsOfARestore(t *testing.T) {
	t.Parallel()
	var halted error
	f := New(Config{Settings: currentSettings(1000), OnHalt: func(err error) { halted = err }})
	gone := errors.New("gone")
	f.UseLog(func(uint64) ([]byte, error) { return nil, gone })
	value := strings.Repeat("v", 800)
	do(t, f, 1000, set("old", value), refill(9, "new", value), op.Suspend{Restore: 9})
	f.Apply(commandLog(f.Applied()+1, entryOf(1000, nil, op.EndRestore{Restore: 9, Done: true})))
	if res := get(f, "old", 1000); !errors.Is(halted, gone) || !res.Err.Is(op.ErrUnavailable) {
		t.Errorf("it has halted for %v, and answers %+v", halted, res)
	}
}

// TestAFullReplicaChecksASnapshotBeforeItDropsItsState, and answers no read in between.
func TestAFullReplicaChecksASnapshotBeforeItDropsItsState(t *testing.T) {
	t.Parallel()
	filled := func(value string, entries int) *FSM {
		f := New(Config{Settings: currentSettings(10_000)})
		for range entries {
			do(t, f, 1000, set("k", strings.Repeat(value, 6000)))
		}
		return f
	}
	leader, follower := filled("b", 2), filled("a", 1)
	saved := persist(t, takeSnapshot(t, leader))
	damaged := bytes.Clone(saved)
	damaged[len(damaged)/2]++
	if _, _, err := follower.LoadIfRoom(bytes.NewReader(damaged)); err == nil {
		t.Fatal("a damaged snapshot is accepted")
	}
	index, install, err := follower.LoadIfRoom(bytes.NewReader(saved))
	if index != 2 || install != nil || err != nil || get(follower, "k", 1000).Value[0] != 'a' {
		t.Fatalf("index %d, loaded: %t, %v; want the snapshot only checked", index, install != nil, err)
	}
	if _, install, _ := filled("a", 0).LoadIfRoom(bytes.NewReader(saved)); install == nil {
		t.Error("an empty replica does not load the snapshot while it arrives")
	}
	saving := takeSnapshot(t, follower)
	defer saving.Release()
	follower.Unload()
	if res := get(follower, "k", 1000); !res.Err.Is(op.ErrUnavailable) || saving.(*snapshot).state.records.cache.Len() > 0 {
		t.Errorf("an unloaded replica answers %+v, or its snapshot keeps the records", res)
	}
	if err := follower.Reload(bytes.NewReader(saved)); err != nil || follower.Mark() != leader.Mark() || get(follower, "k", 1000).Value[0] != 'b' {
		t.Errorf("after the reload: %v at %+v, want %+v", err, follower.Mark(), leader.Mark())
	}
}

// TestAHalfKeepsOnlyItsRoomAfterASplit: the two halves of a full group cannot both fill up before they get new limits.
func TestAHalfKeepsOnlyItsRoomAfterASplit(t *testing.T) {
	t.Parallel()
	f := New(Config{Settings: currentSettings(4 << 20)})
	for i := range 100 {
		do(t, f, 1000, op.Set{Key: fmt.Append(nil, i), Value: make([]byte, 40<<10)})
	}
	before := f.Stats()
	do(t, f, 1000, op.Split{Change: 5, Child: 2, Slots: []op.SlotRun{{First: 0, Last: op.Slots / 2}}}, op.EndSplit{Change: 5, Gone: true})
	if f.MaySnapshot() {
		t.Error("a snapshot would have both halves")
	}
	do(t, f, 1000, op.Sweep{Limit: 512})
	after := f.Stats()
	free := before.Settings.MaxBytes - before.Bytes
	if after.Keys > 70 || after.Evicted > 0 || after.Settings.MaxBytes-after.Bytes != free {
		t.Errorf("after the split: %+v, want about half of the keys, and %d bytes free", after, free)
	}
	outdated := f.SnapshotOutdated()
	persist(t, takeSnapshot(t, f))
	if !outdated || f.SnapshotOutdated() {
		t.Errorf("a snapshot is due before the next one: %t, and after it: %t", outdated, f.SnapshotOutdated())
	}
}

// TestARestoreLeavesNoPagesOfAnExpiredCollection.
func TestARestoreLeavesNoPagesOfAnExpiredCollection(t *testing.T) {
	t.Parallel()
	source, target := New(Config{Settings: currentSettings(1 << 20)}), New(Config{Settings: currentSettings(1 << 20)})
	key := []byte("list")
	for range 100 {
		do(t, source, 1000, op.Element{Key: key, Name: []byte("rpush"), Args: [][]byte{make([]byte, 500)}})
	}
	do(t, source, 1000, op.Expire{Key: key, TTL: 1000})
	_, err := Read(bytes.NewReader(persist(t, takeSnapshot(t, source))), func(slot uint16, records []op.Adopted) error {
		do(t, target, 5000, op.Refill{Restore: 9, Adopt: op.Adopt{OnSlot: slot, Records: records}})
		return nil
	})
	do(t, target, 5000, op.Suspend{Restore: 9})
	do(t, target, 5000, op.EndRestore{Restore: 9, Done: true})
	restored := target.Stats().Bytes
	for range 5 {
		do(t, target, 5000, op.Sweep{Limit: 512})
	}
	if left := target.Stats().Bytes; err != nil || restored < 50_000 || left > 0 {
		t.Errorf("%d of %d bytes are left, %v; want none", left, restored, err)
	}
}

// TestASnapshotIsOutdatedIfItExceedsALowerLimit: other groups get that room.
func TestASnapshotIsOutdatedIfItExceedsALowerLimit(t *testing.T) {
	t.Parallel()
	f := New(Config{Settings: currentSettings(10_000)})
	do(t, f, 1000, set("k", strings.Repeat("v", 9000)))
	persist(t, takeSnapshot(t, f))
	do(t, f, 1000, op.Delete{Key: []byte("k")})
	before := f.SnapshotOutdated()
	do(t, f, 1000, op.Configure{Settings: currentSettings(5000)})
	if before || !f.SnapshotOutdated() {
		t.Errorf("it is outdated under the old limit: %t, and under the new one: %t", before, f.SnapshotOutdated())
	}
}
