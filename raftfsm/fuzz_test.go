package raftfsm_test

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/raftfsm/internal/snapfile"
)

// FuzzApply applies any bytes as an entry on two replicas: they apply it and agree,
// or they halt and stay as they were.
func FuzzApply(f *testing.F) {
	f.Add(EntryOf(7, nil))
	f.Add(EntryOf(-7, [][]byte{[]byte("{s}a"), nil}, Set("", ""), op.Delete{}, op.Expire{Key: []byte("p"), TTL: -1}))
	f.Add(EntryOf(1<<62, nil, op.Set{Key: []byte("a"), TTL: 1 << 62}, groupop.Sweep{Limit: -1}, op.Add{Key: []byte("n"), Delta: 2}))
	f.Add(EntryOf(7, nil, groupop.Configure{Settings: op.GroupSettings{MaxBytes: -1}}, Set("a", "1")))
	f.Add(EntryOf(2000, nil, op.MSet{Pairs: []op.Pair{{Key: []byte("a"), Value: []byte("1")}}}, op.MDelete{Keys: [][]byte{[]byte("a")}}, groupop.Sweep{Limit: 9}))
	f.Add([]byte{0x94, 2, 7, 0x90, 0x91, 0x94, 0, 0, 0, 0x91, 127})
	f.Add(EntryOfCommands(2000, nil,
		op.Command{Session: 1, Sequence: 4, Op: Set("a", "1")}, // answered before
		op.Command{Session: 1, Sequence: 9, Acknowledged: 5, Op: txnop.Txn{Then: []op.Op{Set("a", "1"), op.Add{Key: []byte("b"), Delta: 1}}}},
		op.Command{Session: 2, Sequence: 1 << 63, Acknowledged: 1<<64 - 1, Op: op.MDelete{Keys: [][]byte{[]byte("a")}}},
		op.Command{Session: 3, Sequence: 1, Op: Set("a", "1")}, op.Command{Session: 5, Op: Set("a", "1")}, op.Command{Op: op.OpenSession{TTL: 1 << 62}}))
	f.Add(EntryOfCommands(1<<63-1, nil, op.Command{Op: op.OpenSession{TTL: op.MinSessionTTL}}, op.Command{Session: 5, Sequence: 1, Op: groupop.Sweep{Limit: 9}}))
	f.Add(EntryOfCommands(9, nil, op.Command{Op: op.OpenSession{TTL: op.MinSessionTTL}}, op.Command{Session: 1, Sequence: 1, Op: op.CloseSession{Session: 1}}, op.Command{Op: op.CloseSession{Session: 1}}))
	a := op.Attempt{ID: []byte("0123456789abcdef"), Number: 7, Home: 3, Deadline: 3000}
	f.Add(EntryOf(2000, nil,
		txnop.Prepare{Attempt: a, Compares: []op.Compare{{Key: []byte("a"), Cond: op.Cond{Kind: op.CondPresent}}}, Ops: []op.Op{Set("b", "1"), op.Delete{Key: []byte("c")}}},
		Set("b", "2"), txnop.Finish{Attempt: a, Commit: true}, txnop.Decide{Attempt: a, Commit: true, Ops: []op.Op{Set("b", "3")}, Participants: []uint16{4}},
		txnop.Decide{Attempt: a}, txnop.Forget{Attempt: a}, txnop.Decide{}, txnop.Prepare{Attempt: a}, txnop.Finish{}, txnop.Forget{}))
	start := SmallSnapshot(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		a, b := Restored(t, start), Restored(t, start)
		before := Dump(a)
		_, halted := a.Apply(CommandLog(a.Applied()+1, data)).(error)
		if _, other := b.Apply(CommandLog(b.Applied()+1, data)).(error); other != halted {
			t.Fatalf("one replica halted: %v, the other: %v", halted, other)
		}
		if a.Mark() != b.Mark() || Dump(a) != Dump(b) {
			t.Fatalf("one replica:\n%sthe other:\n%s", Dump(a), Dump(b))
		}
		if halted && Dump(a) != before {
			t.Fatalf("halted at\n%swant\n%s", Dump(a), before)
		}
		if got, want := a.Mark().Digest, Recount(t, a); got != want {
			t.Fatalf("digest %016x, from the records %016x", got, want)
		}
		if !halted {
			if got, want := Dump(Restored(t, Persist(t, TakeSnapshot(t, a)))), Dump(a); got != want {
				t.Fatalf("restored:\n%swant:\n%s", got, want)
			}
		}
	})
}

// FuzzRestore restores any bytes: they are refused and change nothing, or they are a
// state that its own snapshot gives again.
func FuzzRestore(f *testing.F) {
	snapshot := SmallSnapshot(f)
	f.Add(snapshot)
	f.Add(snapshot[:len(snapshot)-1])
	f.Add([]byte("RRSN"))
	f.Add(Persist(f, TakeSnapshot(f, NewFSM())))
	f.Fuzz(checkRestore)
}

// FuzzRestoreBlock gets past the checksums that stop FuzzRestore.
func FuzzRestoreBlock(f *testing.F) {
	source := Restored(f, SmallSnapshot(f))
	for slot := range CacheOf(source.State()).Slots() {
		f.Add(uint64(9), uint64(0), uint64(0), int64(0), BlockOf(source.State(), slot), []byte(nil))
	}
	for _, x := range source.State().Sessions().Copies() {
		f.Add(uint64(9), uint64(0), uint64(0), int64(0), BlockOf(source.State(), op.XXHash.SlotOf([]byte("{s}"))), x.AppendTo(nil))
	}
	f.Add(uint64(9), uint64(1<<63), uint64(3), int64(1<<62), make([]byte, 100), make([]byte, 100))
	f.Fuzz(func(t *testing.T, stamp, slots, records uint64, bytes int64, block, session []byte) {
		h := snapfile.Header{MaxBytes: 5000, Time: 1 << 20, Stamp: stamp, Opened: stamp, Slots: slots, Records: records, Bytes: bytes}
		var sessions [][]byte
		if len(session) > 0 {
			sessions = [][]byte{session}
		}
		checkRestore(t, SealSessions(t, h, 0, [][]byte{block}, sessions))
	})
}

func checkRestore(t *testing.T, snapshot []byte) {
	f := Limited(5000)
	Do(t, f, 1, Set("mine", "v"))
	before := Dump(f)
	if err := Restore(f, snapshot); err != nil {
		if got := Dump(f); got != before {
			t.Fatalf("refused (%v), but the state is\n%swant\n%s", err, got, before)
		}
		return
	}
	if got, want := f.Mark().Digest, Recount(t, f); got != want {
		t.Fatalf("digest %016x, from the records %016x", got, want)
	}
	if got, want := Dump(Restored(t, Persist(t, TakeSnapshot(t, f)))), Dump(f); got != want {
		t.Fatalf("restored again:\n%swant:\n%s", got, want)
	}
}
