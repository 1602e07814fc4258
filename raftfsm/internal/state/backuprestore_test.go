package state_test

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/groupop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestRestoreIsSeenAtItsEnd: until then, clients see the old records. Afterwards they see those of the backup, with the versions
// that these had. New versions are higher than all before. A restore that is given up changes nothing.
func TestRestoreIsSeenAtItsEnd(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		level := rapid.SampledFrom([]uint64{compat.Newest, op.FirstFeatures}).Draw(t, "level")
		f, done := LimitedAt(level, 100_000), rapid.Bool().Draw(t, "done")
		before := Do(t, f, 1000, Set("old", "1"), Set("both", "1"))
		id := Open(t, f, 1000)
		counted := op.Command{Session: id, Sequence: 1, Op: op.Add{Key: []byte("counter"), Delta: 1}}
		Run(t, f, 1000, counted)
		again := func(name string) {
			if _, logged := f.State().Restore().Logged(); !logged && rapid.Bool().Draw(t, name) {
				next := Restored(t, Persist(t, TakeSnapshot(t, f)))
				if next.Mark() != f.Mark() {
					t.Fatalf("a snapshot is restored as %+v, want %+v", next.Mark(), f.Mark())
				}
				f = next
			}
		}
		Do(t, f, 1001, Refill(8, "wrong", "of an earlier restore"))
		for i, key := range []string{"new", "both"} {
			if res := Do(t, f, 1002, Refill(9, key, "2"))[0]; res.Err != nil || res.Unmet {
				t.Fatalf("%+v", res)
			}
			again(fmt.Sprint("restart ", i))
		}
		if res := Do(t, f, 1002, Refill(8, "wrong", "too late"))[0]; !res.Unmet {
			t.Fatalf("an earlier restore goes on: %+v", res)
		}
		expect := func(key, value string, found bool) op.Result {
			t.Helper()
			res := Get(f, key, 1003)
			if res.Err != nil || res.Found != found || string(res.Value) != value {
				t.Fatalf("%s is %+v, want %q", key, res, value)
			}
			return res
		}
		expect("old", "1", true)
		expect("new", "", false)
		if res := Do(t, f, 1003, groupop.Suspend{Restore: 9, Blank: true})[0]; !res.Unmet || !res.Found {
			t.Fatalf("records would be lost: %+v", res)
		}
		for range 2 {
			if res := Do(t, f, 1003, groupop.Suspend{Restore: 9})[0]; res.Err != nil || res.Unmet {
				t.Fatalf("%+v", res)
			}
		}
		again("restart while suspended")
		if res := Do(t, f, 1003, Set("old", "x"))[0]; !res.Err.Is(op.ErrUnavailable) || !Get(f, "new", 1003).Err.Is(op.ErrUnavailable) {
			t.Fatalf("a suspended group answers: %+v", res)
		}
		Do(t, f, 1004, groupop.EndRestore{Restore: 9, Done: done})
		Do(t, f, 1004, Refill(9, "new", "too late"))
		Do(t, f, 1004, groupop.EndRestore{Restore: 9, Done: done})
		again("restart afterwards")
		if !done {
			expect("old", "1", true)
			expect("both", "1", true)
			expect("new", "", false)
			return
		}
		expect("old", "", false)
		expect("new", "2", true)
		if res := expect("both", "2", true); res.Version != 7 {
			t.Fatalf("the version is %d, want that of the backup", res.Version)
		}
		if res := Do(t, f, 1005, Set("both", "3"))[0]; res.Version <= max(7, before[1].Version)+1<<groupop.EraBits-8 {
			t.Fatalf("version %d may have been given out before", res.Version)
		}
		if res := Run(t, f, 1005, counted); res.Number != 1 {
			t.Fatalf("a write that is repeated in its session happens again: %+v", res)
		}
		expect("counter", "", false)
		if got := Recount(t, f) + f.State().Records().Owned().Term(); got != f.State().Digest() {
			t.Fatalf("digest %016x, want %016x", f.State().Digest(), got)
		}
	})
}

// TestReplacedRecordsCountWhileTheyAreSaved: their memory is not free before the snapshot is released. Otherwise the node would believe that
// it has more memory than it has.
func TestReplacedRecordsCountWhileTheyAreSaved(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Do(t, f, 1000, op.Set{Key: []byte("old"), Value: make([]byte, 1<<20)})
	before := f.Usage().MemoryHeld()
	saved := TakeSnapshot(t, f)
	Do(t, f, 1000, groupop.Suspend{Restore: 9})
	Do(t, f, 1000, groupop.EndRestore{Restore: 9, Done: true})
	if held := f.Usage().MemoryHeld(); held < before {
		t.Errorf("%d bytes are held while the old records are saved, before it was %d", held, before)
	}
	saved.Release()
	if held := f.Usage().MemoryHeld(); held > before/2 {
		t.Errorf("%d bytes are held after the snapshot, before it was %d", held, before)
	}
}
