package consensus

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/shard/storage"
)

// TestReviveLeavesWhatASnapshotHasReplaced: a log can still have entries of an older leader behind a snapshot of a newer one.
func TestReviveLeavesWhatASnapshotHasReplaced(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ term, want uint64 }{{2, 10}, {3, 11}, {4, 11}} {
		store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		st, err := store.OpenReplica(1, 1)
		if err != nil {
			t.Fatal(err)
		}
		if err := st.Stable.SetUint64([]byte(keyTerm), 3); err != nil {
			t.Fatal(err)
		}
		if err := st.Logs.StoreLogs([]*raft.Log{{Index: 11, Term: test.term, Type: raft.LogCommand, Data: []byte("x")}}); err != nil {
			t.Fatal(err)
		}
		if err := st.Close(); err != nil {
			t.Fatal(err)
		}
		seed := Seed{Group: 1, Generation: 1, Members: membersOn("n1"), Index: 10}
		if err := seed.StoreSmall(store, new(tally)); err != nil {
			t.Fatal(err)
		}
		if last, err := Revive(store, 1, 1, SmallMachine(new(tally))); err != nil || last != test.want {
			t.Errorf("an entry of term %d behind a snapshot of term 3: revived up to %d, %v, want %d", test.term, last, err, test.want)
		}
	}
}

// TestAReplicaWithOnlyASnapshotIsNotEmpty: a new replica has no commands in its log until its group is written to.
func TestAReplicaWithOnlyASnapshotIsNotEmpty(t *testing.T) {
	t.Parallel()
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	seed := Seed{Group: 1, Generation: 1, Members: membersOn("n1"), Index: 10}
	if err := seed.StoreSmall(store, new(tally)); err != nil {
		t.Fatal(err)
	}
	if last, err := LastCommand(store, 1, 1); err != nil || last.Index != 10 || last.Data != nil {
		t.Errorf("LastCommand = %+v, %v, want the index 10 and no data", last, err)
	}
}
