package snapshot_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/sys/gather"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/sessions"
	"github.com/ringraft/ringraft/raftfsm/internal/snapfile"
	"github.com/ringraft/ringraft/raftfsm/internal/snapshot"
)

// TestSnapshotIsOfItsMoment changes every slot while the snapshot is half written.
func TestSnapshotIsOfItsMoment(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Fill(t, f, 400, 1000)
	Do(t, f, 0, op.Set{Key: []byte("k7"), Value: []byte("soon"), TTL: 5}, op.Delete{Key: []byte("k8")})
	want := Dump(f)

	changes := []func(i int) op.Write{
		func(i int) op.Write { return Set(fmt.Sprintf("k%d", i), "new") },
		func(i int) op.Write { return op.Delete{Key: fmt.Appendf(nil, "k%d", i)} },
		func(i int) op.Write { return op.Expire{Key: fmt.Appendf(nil, "k%d", i), TTL: 50} },
		func(i int) op.Write { return Set(fmt.Sprintf("new%d", i), "new") },
	}
	writes := 0
	s := Sink{OnWrite: func() {
		for i := writes % 3; i < 400; i += 3 {
			ApplyEntry(t, f, EntryOf(5, [][]byte{fmt.Appendf(nil, "k%d", i)}, changes[(writes+i)%len(changes)](i)))
		}
		Do(t, f, 5, groupop.Sweep{Limit: 1}, groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: 300_000 - int64(writes)})})
		writes++
	}}
	snap := TakeSnapshot(t, f)
	if err := snap.Persist(&s); err != nil {
		t.Fatalf("Persist: %v", err)
	}
	for slot := range uint16(op.Slots) {
		if n := snapshot.SavedKeys(snap.(*snapshot.Snapshot), slot); n > 0 {
			t.Errorf("slot %d: %d records are still in memory after they were written", slot, n)
		}
	}
	snap.Release()
	if writes < 3 {
		t.Fatalf("the sink was written %d times: too few for changes in between", writes)
	}
	if got := Dump(Restored(t, s.Bytes())); got != want {
		t.Errorf("a snapshot written while the state changed:\n%swant\n%s", got, want)
	}
	if got, want := f.Mark().Digest, Recount(t, f); got != want {
		t.Errorf("digest %016x afterwards, from the records %016x", got, want)
	}
}

// TestPiecesAreOfTheSnapshotsMoment takes a slot of many pieces, between which its records
// change, move, end and are evicted, and others come.
func TestPiecesAreOfTheSnapshotsMoment(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		const present, absent = 200, 100 // keys at first
		anyKey := rapid.Custom(func(t *rapid.T) []byte {
			return fmt.Appendf(nil, "{s}%d", rapid.IntRange(0, present+absent-1).Draw(t, "key"))
		})
		f := NewFSM()
		for i := range present {
			ttl := int64(i % 3 * 1000)
			Do(t, f, 0, op.Set{Key: fmt.Appendf(nil, "{s}%d", i), Value: bytes.Repeat([]byte{byte(i)}, 500+i), TTL: ttl, Protect: i%5 == 0})
		}
		slot := op.XXHash.SlotOf([]byte("{s}"))
		want := BlockOf(f.State(), slot)
		version := f.State().LastVersion(slot)
		snap := TakeSnapshot(t, f).(*snapshot.Snapshot)

		now := int64(0)
		change := func() {
			now += rapid.Int64Range(0, 100).Draw(t, "ms")
			var ops []op.Write
			for range rapid.IntRange(0, 20).Draw(t, "operations") {
				key := anyKey.Draw(t, "key")
				ops = append(ops, rapid.SampledFrom([]op.Write{
					op.Set{Key: key, Value: bytes.Repeat([]byte("n"), rapid.SampledFrom([]int{0, 500, 600, 20_000}).Draw(t, "length"))},
					op.Delete{Key: key},
					op.Expire{Key: key, TTL: 50},
					groupop.Sweep{Limit: 3},
					groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: rapid.Int64Range(60_000, 200_000).Draw(t, "limit"), Epoch: uint64(now)})},
				}).Draw(t, "operation"))
			}
			ApplyEntry(t, f, EntryOf(now, rapid.SliceOfN(anyKey, 0, 9).Draw(t, "touches"), ops...))
		}
		change()
		snapshot.SkipTo(snap, slot)
		for done := false; !done; change() {
			var length int64
			if length, done = snapshot.MeasurePiece(snap, slot); done && snapfile.BlockHead+length != int64(len(want)) {
				t.Fatalf("the records were measured at %d bytes, want %d", length, len(want)-snapfile.BlockHead)
			}
		}
		got := gather.Buffer{B: snapfile.AppendBlockHead(nil, slot, version)}
		pieces := 0
		for done := false; !done; pieces++ {
			done = snapshot.AppendPiece(snap, &got, slot)
			change()
		}
		if pieces == 1 {
			t.Skip("nothing came between")
		}
		if got, want := recordsIn(t, got.Bytes()), recordsIn(t, want); !slices.Equal(got, want) {
			t.Fatalf("%d pieces:\n%s\nwant:\n%s", pieces, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
		if n := snapshot.SavedKeys(snap, slot); n > 0 {
			t.Fatalf("%d changes were kept that come later than the slot was taken", n)
		}
		if got, want := f.Mark().Digest, Recount(t, f); got != want {
			t.Fatalf("digest %016x afterwards, from the records %016x", got, want)
		}
	})
}

// recordsIn returns what is in a block, by ascending key.
func recordsIn(t Failer, encoded []byte) []string {
	t.Helper()
	var list []string
	b, err := new(snapfile.Tally).AddBlock(encoded, func(b *snapfile.Block) bool {
		list = append(list, fmt.Sprintf("%q v%d d%d p%v s%d %x", b.Key, b.Item.Version, b.Item.Deadline, b.Item.Protected, b.Item.Stamp, b.Item.Value))
		return true
	})
	if err != nil {
		t.Fatalf("block: %v", err)
	}
	slices.Sort(list)
	return append(list, fmt.Sprintf("slot %d version %d", b.Slot, b.Version))
}

// TestReadersAndSnapshotsRunBesideApply is for the race detector.
func TestReadersAndSnapshotsRunBesideApply(t *testing.T) {
	t.Parallel()
	f := Limited(100_000)
	Fill(t, f, 300, 200)
	var wg sync.WaitGroup
	for range 2 {
		wg.Go(func() {
			for i := range 300 {
				Get(f, fmt.Sprintf("k%d", i), int64(i))
				Read(f, op.Get{Key: fmt.Appendf(nil, "k%d", i)}, int64(i), func([]byte) {})
				Read(f, op.Scan{Cursor: op.ScanCursor(0, nil), Last: op.Slots - 1, Limit: 20}, 0, nil)
				f.Stats()
				f.Mark()
				f.DigestAt(uint64(i))
				f.Usage().SweepDue(int64(i))
				f.Order().Old([]byte("k1"))
				f.Time()
			}
		})
	}
	for round := range 5 {
		snap := TakeSnapshot(t, f)
		wg.Go(func() {
			if err := snap.Persist(&Sink{}); err != nil {
				t.Errorf("Persist: %v", err)
			}
		})
		for i := range 200 {
			Do(t, f, int64(i), Set(fmt.Sprintf("k%d", i), fmt.Sprint(round)), Set(fmt.Sprintf("n%d-%d", round, i), "v"))
		}
		wg.Go(func() { f.Wait(t.Context(), f.Applied()) })
		if round == 4 {
			if err := Restore(f, Persist(t, TakeSnapshot(t, NewFSM()))); err != nil {
				t.Errorf("Restore beside Persist: %v", err)
			}
		}
		wg.Wait()
		snap.Release()
	}
}

func TestReleaseWithoutPersist(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Do(t, f, 0, Set("a", "1"))
	snap := TakeSnapshot(t, f)
	Do(t, f, 0, Set("a", "2"))
	second := TakeSnapshot(t, f)
	if _, err := f.Snapshot(); err == nil {
		t.Error("a third snapshot is taken while two are open")
	}
	Do(t, f, 0, Set("a", "2"))
	snap.Release()
	if got := Get(Restored(t, Persist(t, second)), "a", 0); got.Version != 2 {
		t.Errorf("the second snapshot has version %d, want 2", got.Version)
	}
	if len(*f.State().Records().Preservers()) > 0 {
		t.Error("the state still saves slots for a snapshot that was released")
	}
	next := TakeSnapshot(t, f)
	snap.Release()
	Do(t, f, 0, Set("a", "3"))
	if got := Get(Restored(t, Persist(t, next)), "a", 0); string(got.Value) != "2" {
		t.Errorf("the next snapshot has %q, want 2", got.Value)
	}
}

func TestReleaseAfterARestoreLeavesTheNextSnapshot(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Do(t, f, 0, Set("a", "1"))
	first := TakeSnapshot(t, f)
	if err := Restore(f, Persist(t, TakeSnapshot(t, NewFSM()))); err != nil {
		t.Fatal(err)
	}
	second := TakeSnapshot(t, f)
	Do(t, f, 0, Set("a", "2"))
	if got := Get(Restored(t, Persist(t, first)), "a", 0); string(got.Value) != "1" {
		t.Errorf("the snapshot from before the restore has %q, want 1", got.Value)
	}
	if got := Get(Restored(t, Persist(t, second)), "a", 0); got.Found {
		t.Errorf("the snapshot from after the restore has %q, want nothing", got.Value)
	}
}

func TestPersistCancelsTheSink(t *testing.T) {
	if reuse.Poisoning {
		t.Skip("with the build tag poison, the cache returns copies")
	}
	t.Parallel()
	full := errors.New("disk full")
	tests := []struct {
		behaviour string
		damage    func(f *raftfsm.FSM, s *Sink)
		want      string
	}{
		{"when it cannot be written", func(f *raftfsm.FSM, s *Sink) { s.Fail = full }, "disk full"},
		{"when the digest differs from the records", func(f *raftfsm.FSM, s *Sink) {
			records.NewLoader(f.State().Records(), lru.Stamps{}).SetVersion(op.XXHash.SlotOf([]byte("a")), 99)
		}, "digest"},
		{"when a value was changed in place", func(f *raftfsm.FSM, s *Sink) {
			it, _ := CacheOf(f.State()).Get(op.XXHash.SlotOf([]byte("a")), []byte("a"))
			it.Value[0]++
		}, "digest"},
		{"when an answer was changed in place", func(f *raftfsm.FSM, s *Sink) {
			x := f.State().Sessions().Get(1)
			block := x.AppendTo(nil)
			block[len(block)-len(Encoded(*x.Answer(1)))+3]++
			changed, _ := sessions.Decode(block)
			*x = *changed
		}, "digest"},
		{"when a session was lost", func(f *raftfsm.FSM, s *Sink) {
			x := f.State().Sessions().Get(1)
			*x = sessions.Session{} // so the table goes on counting its bytes
			f.State().Sessions().End(x)
		}, "sessions"},
		{"when a counter went back", func(f *raftfsm.FSM, s *Sink) { f.State().Records().Versions()[op.XXHash.SlotOf([]byte("a"))]-- }, "over the slot's counter"},
	}
	for _, test := range tests {
		t.Run(test.behaviour, func(t *testing.T) {
			t.Parallel()
			corrupt := false
			f := raftfsm.New(raftfsm.Config{OnCorrupt: func(error) { corrupt = true }})
			Do(t, f, 0, Set("a", "1"), Set("a", "1"), Set("b", "1"), op.OpenSession{TTL: op.MinSessionTTL})
			Run(t, f, 0, In(1, Set("c", "1")))
			var s Sink
			test.damage(f, &s)
			err := TakeSnapshot(t, f).Persist(&s)
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("Persist: %v, want an error with %q", err, test.want)
			}
			if want := s.Fail == nil; corrupt != want {
				t.Errorf("reported as corrupt: %v, want %v", corrupt, want)
			}
			if s.Cancelled != 1 || s.Closed != 0 {
				t.Errorf("sink cancelled %d and closed %d times, want 1 and 0", s.Cancelled, s.Closed)
			}
		})
	}
}
