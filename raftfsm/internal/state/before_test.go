package state_test

import (
	"compress/gzip"
	"encoding/binary"
	"io"
	"os"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestEntriesOfBeforeApplyAsBefore: a log that an earlier version has written leads to the
// same digests, and to the state in that version's snapshot.
func TestEntriesOfBeforeApplyAsBefore(t *testing.T) {
	t.Parallel()
	file, err := os.Open("testdata/entries-of-format-2.gz") // each with its length, 4 bytes, in front
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	entries, err := io.ReadAll(unzipped)
	if err != nil {
		t.Fatal(err)
	}
	f, sum := LimitedAt(op.FirstFeatures, 2500), uint64(0)
	for index := uint64(1); len(entries) > 0; index++ {
		size := binary.BigEndian.Uint32(entries)
		answer := f.Apply(&raft.Log{Index: index, Type: raft.LogCommand, Data: entries[4 : 4+size]})
		if err, failed := answer.(error); failed {
			t.Fatal(err)
		}
		entries = entries[4+size:]
		if index > 1 {
			sum += f.Mark().Digest
		}
	}
	if sum != 0xcc4869e1f89c3663 {
		t.Errorf("the digests' sum is %016x", sum)
	}
	snapshot, err := os.ReadFile("testdata/snapshot-of-format-4")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := Dump(Restored(t, snapshot)), Dump(f); got != want {
		t.Errorf("the snapshot holds\n%swant\n%s", got, want)
	}
}

// TestSnapshotOfBeforeOpens: a snapshot that an earlier version has written holds what the same
// operations come to now, and is written again with the same content.
func TestSnapshotOfBeforeOpens(t *testing.T) {
	t.Parallel()
	before, err := os.ReadFile("testdata/snapshot-of-format-5") // written before records had kinds
	if err != nil {
		t.Fatal(err)
	}
	f, want := Restored(t, before), Dump(stateOfBefore(t))
	if got := Dump(f); got != want {
		t.Errorf("the snapshot holds\n%swant\n%s", got, want)
	}
	again := Persist(t, TakeSnapshot(t, f))
	if got := Dump(Restored(t, again)); got != want || len(again) != len(before) {
		t.Errorf("written again, in %d bytes instead of %d, it holds\n%swant\n%s", len(again), len(before), got, want)
	}
}

// stateOfBefore has a bit of everything that a state of format 5 can have.
func stateOfBefore(t Failer) *raftfsm.FSM {
	f := LimitedAt(op.FirstFeatures, 1<<20)
	attached := func(letter, name string) []byte { return []byte("\x00ringraft\x00\x01\x02" + letter + name) }
	Do(t, f, 1000, Set("{s}a", "one"), Set("b", ""), op.Delete{Key: []byte("b")},
		op.Set{Key: []byte("lock"), Value: []byte("mine"), Sticky: true, TTL: 30_000}, op.Set{Key: []byte("p"), Value: []byte("kept"), Protect: true},
		op.Set{Key: attached("t", "type"), Value: []byte("text/html")}, op.Set{Key: attached("c", "claim"), Rationed: true, TTL: 9000},
		op.Set{Key: attached("a", "answer"), Rationed: true, TTL: 9000}, op.Set{Key: attached("w", "watch"), TTL: 9000},
		op.Add{Key: attached("o", "ticket"), Delta: 3}, Set(string(attached("?", "of a letter that nobody knows")), "?"),
		op.OpenSession{TTL: op.MinSessionTTL, Owner: 7}, op.OpenSession{TTL: op.MinSessionTTL})
	Run(t, f, 1001, op.Command{Session: 1, Sequence: 2, Op: Set("c", "in a session")})
	Run(t, f, 1001, op.Command{Session: 1, Sequence: 3, Op: txnop.Txn{Then: []op.Op{op.Get{Key: []byte("c")}}}})
	Do(t, f, 1002,
		txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: []op.Op{Set("d", "prepared"), op.Delete{Key: []byte("c")}}},
		txnop.Prepare{Attempt: AttemptOf(2, 1), Ops: []op.Op{Set("e", "finished")}}, txnop.Finish{Attempt: AttemptOf(2, 1), Commit: true},
		txnop.Decide{Attempt: AttemptOf(3, 1), Commit: true, Ops: []op.Op{Set("g", "home")}, Participants: []uint16{9}}, txnop.Decide{Attempt: AttemptOf(4, 1)})
	return f
}
