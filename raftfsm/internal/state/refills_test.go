package state_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/raftfsm/internal/state"
	"github.com/ringraft/ringraft/rule"
)

// TestARestoreFromTheLogEqualsOneFromMemory, whatever is written, expires or is configured meanwhile. The group never holds more than its limit.
func TestARestoreFromTheLogEqualsOneFromMemory(t *testing.T) {
	t.Parallel()
	const limit = 20_000
	rapid.Check(t, func(t *rapid.T) {
		w := NewTwins(CurrentSettings(limit))
		value := strings.Repeat("v", 900)
		want := map[string]bool{}
		now := int64(1000)
		for i := range rapid.IntRange(1, 20).Draw(t, "records") {
			now += rapid.Int64Range(0, 50).Draw(t, "pause")
			record := Refill(9, fmt.Sprint("new ", i), value)
			record.Records[0].Deadline = rapid.SampledFrom([]int64{0, 1100, 1 << 40}).Draw(t, "deadline")
			want[fmt.Sprint("new ", i)] = record.Records[0].Deadline != 1100
			ops := []op.Write{record}
			switch rapid.IntRange(0, 4).Draw(t, "beside") {
			case 0:
				settings := CurrentSettings(limit)
				settings.Eviction = op.Eviction(rapid.IntRange(0, int(rule.NoEviction)).Draw(t, "policy"))
				ops = append(ops, groupop.Configure{Settings: settings})
			case 1, 2, 3:
				ops = []op.Write{Set(fmt.Sprint("old ", i), value+value), record}
			}
			w.Do(t, now, ops...)
			if s := w.Logged.State(); stagedBytes(s) > 0 && s.Meter().Usage().Total()+stagedBytes(s) > limit {
				t.Fatalf("the group holds %d and %d bytes", s.Meter().Usage().Total(), stagedBytes(s))
			}
		}
		if _, err := w.Logged.Snapshot(); err == nil || w.Logged.Snapshots().MaySnapshot() {
			t.Fatal("a snapshot could drop the records from the log")
		}
		_, staged := w.Logged.State().Restore().Staged()
		dropped := staged == nil
		w.Do(t, now, groupop.Suspend{Restore: 9})
		w.Do(t, now, groupop.EndRestore{Restore: 9, Done: true, FreshIDs: true})
		if dropped != (w.Reread > 0) || Dump(w.Logged) != Dump(w.Plain) {
			t.Fatalf("dropped: %t, %d entries were read again, and the states are\n%s\nand\n%s", dropped, w.Reread, Dump(w.Logged), Dump(w.Plain))
		}
		for key, found := range want {
			if res := Get(w.Logged, key, 5000); res.Found != found {
				t.Fatalf("%s is %+v, want it found: %t", key, res, found)
			}
		}
		w.Do(t, now, groupop.Sweep{Limit: 1})
		if !w.Logged.Snapshots().SnapshotOutdated() || !w.Logged.Snapshots().MaySnapshot() {
			t.Fatal("no snapshot is due after the restore")
		}
	})
}

func TestARestoreThatDoesNotFitIsRefused(t *testing.T) {
	t.Parallel()
	w := NewTwins(CurrentSettings(2000))
	value := strings.Repeat("v", 900)
	results := w.Do(t, 1000, Refill(9, "a", value), Refill(9, "b", value), Refill(9, "c", value))
	if results[1].Err != nil || !results[2].Err.Is(op.ErrOutOfMemory) {
		t.Errorf("the results are %+v, want the third to be out of memory", results)
	}
}

func TestAReplicaHaltsIfItsLogLacksTheRecordsOfARestore(t *testing.T) {
	t.Parallel()
	var halted error
	f := raftfsm.New(raftfsm.Config{Settings: CurrentSettings(1000), OnHalt: func(err error) { halted = err }})
	gone := errors.New("gone")
	f.UseLog(func(uint64) ([]byte, error) { return nil, gone })
	value := strings.Repeat("v", 800)
	Do(t, f, 1000, Set("old", value), Refill(9, "new", value), groupop.Suspend{Restore: 9})
	f.Apply(CommandLog(f.Applied()+1, EntryOf(1000, nil, groupop.EndRestore{Restore: 9, Done: true})))
	if res := Get(f, "old", 1000); !errors.Is(halted, gone) || !res.Err.Is(op.ErrUnavailable) {
		t.Errorf("it has halted for %v, and answers %+v", halted, res)
	}
}

// TestAFullReplicaChecksASnapshotBeforeItDropsItsState, and answers no read in between.
func TestAFullReplicaChecksASnapshotBeforeItDropsItsState(t *testing.T) {
	t.Parallel()
	filled := func(value string, entries int) *raftfsm.FSM {
		f := raftfsm.New(raftfsm.Config{Settings: CurrentSettings(10_000)})
		for range entries {
			Do(t, f, 1000, Set("k", strings.Repeat(value, 6000)))
		}
		return f
	}
	leader, follower := filled("b", 2), filled("a", 1)
	saved := Persist(t, TakeSnapshot(t, leader))
	damaged := bytes.Clone(saved)
	damaged[len(damaged)/2]++
	if _, _, err := follower.Snapshots().LoadIfRoom(bytes.NewReader(damaged)); err == nil {
		t.Fatal("a damaged snapshot is accepted")
	}
	index, install, err := follower.Snapshots().LoadIfRoom(bytes.NewReader(saved))
	if index != 2 || install != nil || err != nil || Get(follower, "k", 1000).Value[0] != 'a' {
		t.Fatalf("index %d, loaded: %t, %v; want the snapshot only checked", index, install != nil, err)
	}
	if _, install, _ := filled("a", 0).Snapshots().LoadIfRoom(bytes.NewReader(saved)); install == nil {
		t.Error("an empty replica does not load the snapshot while it arrives")
	}
	saving := TakeSnapshot(t, follower)
	defer saving.Release()
	old := follower.State()
	follower.Snapshots().Unload()
	if res := Get(follower, "k", 1000); !res.Err.Is(op.ErrUnavailable) || old.Records().Cache().Len() > 0 {
		t.Errorf("an unloaded replica answers %+v, or its snapshot keeps the records", res)
	}
	if err := follower.Snapshots().Reload(bytes.NewReader(saved)); err != nil || follower.Mark() != leader.Mark() || Get(follower, "k", 1000).Value[0] != 'b' {
		t.Errorf("after the reload: %v at %+v, want %+v", err, follower.Mark(), leader.Mark())
	}
}

// TestAHalfKeepsOnlyItsRoomAfterASplit: the two halves of a full group cannot both fill up before they get new limits.
func TestAHalfKeepsOnlyItsRoomAfterASplit(t *testing.T) {
	t.Parallel()
	f := raftfsm.New(raftfsm.Config{Settings: CurrentSettings(4 << 20)})
	for i := range 100 {
		Do(t, f, 1000, op.Set{Key: fmt.Append(nil, i), Value: make([]byte, 40<<10)})
	}
	before := f.Stats()
	Do(t, f, 1000, groupop.Split{Change: 5, Child: 2, Slots: []groupop.SlotRun{{First: 0, Last: op.Slots / 2}}}, groupop.EndSplit{Change: 5, Gone: true})
	if f.Snapshots().MaySnapshot() {
		t.Error("a snapshot would have both halves")
	}
	Do(t, f, 1000, groupop.Sweep{Limit: 512})
	after := f.Stats()
	free := before.Settings.MaxBytes - before.Bytes
	if after.Keys > 70 || after.Evicted > 0 || after.Settings.MaxBytes-after.Bytes != free {
		t.Errorf("after the split: %+v, want about half of the keys, and %d bytes free", after, free)
	}
	outdated := f.Snapshots().SnapshotOutdated()
	Persist(t, TakeSnapshot(t, f))
	if !outdated || f.Snapshots().SnapshotOutdated() {
		t.Errorf("a snapshot is due before the next one: %t, and after it: %t", outdated, f.Snapshots().SnapshotOutdated())
	}
}

// TestARestoreLeavesNoPagesOfAnExpiredCollection.
func TestARestoreLeavesNoPagesOfAnExpiredCollection(t *testing.T) {
	t.Parallel()
	source, target := raftfsm.New(raftfsm.Config{Settings: CurrentSettings(1 << 20)}), raftfsm.New(raftfsm.Config{Settings: CurrentSettings(1 << 20)})
	key := []byte("list")
	for range 100 {
		Do(t, source, 1000, op.Element{Key: key, Name: []byte("rpush"), Args: [][]byte{make([]byte, 500)}})
	}
	Do(t, source, 1000, op.Expire{Key: key, TTL: 1000})
	_, err := raftfsm.Read(bytes.NewReader(Persist(t, TakeSnapshot(t, source))), func(slot uint16, records []op.Adopted) error {
		Do(t, target, 5000, groupop.Refill{Restore: 9, Adopt: groupop.Adopt{OnSlot: slot, Records: records}})
		return nil
	})
	Do(t, target, 5000, groupop.Suspend{Restore: 9})
	Do(t, target, 5000, groupop.EndRestore{Restore: 9, Done: true})
	restored := target.Stats().Bytes
	for range 5 {
		Do(t, target, 5000, groupop.Sweep{Limit: 512})
	}
	if left := target.Stats().Bytes; err != nil || restored < 50_000 || left > 0 {
		t.Errorf("%d of %d bytes are left, %v; want none", left, restored, err)
	}
}

// TestASnapshotIsOutdatedIfItExceedsALowerLimit: other groups get that room.
func TestASnapshotIsOutdatedIfItExceedsALowerLimit(t *testing.T) {
	t.Parallel()
	f := raftfsm.New(raftfsm.Config{Settings: CurrentSettings(10_000)})
	Do(t, f, 1000, Set("k", strings.Repeat("v", 9000)))
	Persist(t, TakeSnapshot(t, f))
	Do(t, f, 1000, op.Delete{Key: []byte("k")})
	before := f.Snapshots().SnapshotOutdated()
	Do(t, f, 1000, groupop.Configure{Settings: CurrentSettings(5000)})
	if before || !f.Snapshots().SnapshotOutdated() {
		t.Errorf("it is outdated under the old limit: %t, and under the new one: %t", before, f.Snapshots().SnapshotOutdated())
	}
}

// stagedBytes returns the bytes that a restore has in memory.
func stagedBytes(s *state.State) int64 {
	_, staged := s.Restore().Staged()
	if staged == nil {
		return 0
	}
	return staged.Meter().Usage().Total()
}
