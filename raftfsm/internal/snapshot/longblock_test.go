package snapshot_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/allocs"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/raftfsm/internal/snapshot"
)

func TestLongBlocksAreWrittenAndReadInParts(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	for i := range 1000 {
		Do(t, f, 0, Set(fmt.Sprint("{s}", i), strings.Repeat("v", 3*i)))
	}
	want, snap := f.Mark().Digest, TakeSnapshot(t, f).(*snapshot.Snapshot)
	var most int64
	writes := 0
	s := Sink{OnWrite: func() {
		writes++
		for i := writes; i < 1100; i += 20 {
			Do(t, f, 0, Set(fmt.Sprint("{s}", i), "new"))
		}
		most = max(most, snap.Preserved())
	}}
	if err := snap.Persist(&s); err != nil || most == 0 || snap.Preserved() != 0 {
		t.Fatalf("%v; it preserved %d bytes at most, and %d at the end", err, most, snap.Preserved())
	}
	if got := Restored(t, s.Bytes()).Mark().Digest; got != want {
		t.Errorf("digest %016x, want %016x", got, want)
	}
	for at := 1; at < s.Len(); at += at/3 + 1 {
		flipped := bytes.Clone(s.Bytes())
		flipped[at] ^= 0x40
		for _, damaged := range [][]byte{flipped, flipped[:at]} {
			if _, _, err := f.Snapshots().Load(bytes.NewReader(damaged)); err == nil {
				t.Errorf("damage at byte %d of %d is not noticed", at, len(damaged))
			}
		}
	}
}

func TestASnapshotCopiesNoLongValue(t *testing.T) {
	const values, size = 6, 2 << 20
	f := NewFSM()
	for i := range values {
		Do(t, f, 0, Set(fmt.Sprint("{s}", i), strings.Repeat(fmt.Sprint(i), size)))
		Do(t, f, 0, Set(fmt.Sprint("{s}short", i), "v"))
	}
	want, snap := f.Mark().Digest, TakeSnapshot(t, f)
	var s Sink
	s.Grow((values + 1) * size)
	allocated := allocs.By(func() {
		Do(t, f, 0, op.Delete{Key: []byte("{s}1")}, op.Delete{Key: []byte("{s}short1")}, op.Delete{Key: []byte("{s}4")})
		if err := snap.Persist(&s); err != nil {
			t.Fatal(err)
		}
	})
	if allocated >= size {
		t.Errorf("the snapshot has allocated %d bytes, want less than one value of %d", allocated, size)
	}
	if got := Restored(t, s.Bytes()); got.Mark().Digest != want || got.State().Records().Cache().Len() != 2*values {
		t.Errorf("digest %016x with %d records, want %016x with %d", got.Mark().Digest, got.State().Records().Cache().Len(), want, 2*values)
	}
}

func TestASnapshotGivesUpBeyondItsBound(t *testing.T) {
	t.Parallel()
	const keys, size = 300, 3000
	for _, tag := range []string{"", "{one slot}"} {
		for atWrite := range 3 {
			corrupt := func(err error) { t.Errorf("the state counts as corrupt: %v", err) }
			f := raftfsm.New(raftfsm.Config{Settings: CurrentSettings(op.DefaultMaxBytes), OnCorrupt: corrupt})
			var deletes []op.Op
			for i := range keys {
				key := fmt.Sprint(tag, i)
				Do(t, f, 0, Set(key, strings.Repeat("v", size)))
				deletes = append(deletes, op.Delete{Key: []byte(key)})
			}
			snap := TakeSnapshot(t, f).(*snapshot.Snapshot)
			snap.GiveUpBeyond(keys * size / 10)
			writes := 0
			s := Sink{OnWrite: func() {
				if writes == atWrite {
					Do(t, f, 0, txnop.Txn{Then: deletes[1:]})
				}
				writes++
			}}
			if err := snap.Persist(&s); err == nil || !strings.Contains(err.Error(), "too many records have changed") || !snap.GaveUp() || snap.Preserved() != 0 {
				t.Errorf("tag %q, write %d: got %v with %d preserved bytes", tag, atWrite, err, snap.Preserved())
			}
			snap.Release()
			var next Sink
			if err := TakeSnapshot(t, f).Persist(&next); err != nil || Restored(t, next.Bytes()).Mark().Digest != f.Mark().Digest {
				t.Errorf("tag %q, write %d: the next snapshot is wrong: %v", tag, atWrite, err)
			}
		}
	}
}
