package consensus

import (
	"io"
	"log/slog"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/shard/storage"
)

// TestASnapshotIsLoadedWhileItArrives, and not read again when it is installed. Later it can be read as any other.
func TestASnapshotIsLoadedWhileItArrives(t *testing.T) {
	t.Parallel()
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	st, err := store.OpenReplica(1, 1)
	if err != nil {
		t.Fatal(err)
	}
	var installed string
	s := &provenSnapshots{
		SnapshotStore: st.Snapshots, logs: newAheadLogs(st.Logs, nil, func() bool { return false }, func() {}), log: slog.New(slog.DiscardHandler),
		machine: textMachine{installed: &installed}, refuses: func() bool { return false },
	}
	defer s.logs.close()
	sink, err := s.Create(raft.SnapshotVersionMax, 9, 1, membersOn("n1").configuration(1), 9, addressBook{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sink.Write([]byte("state")); err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"", "state"} {
		meta, source, err := s.Open(sink.ID())
		if err != nil || meta.Index != 9 {
			t.Fatal(meta, err)
		}
		if b, err := io.ReadAll(source); err != nil || string(b) != want {
			t.Errorf("the snapshot has %q, %v; want %q", b, err, want)
		}
		if want == "" {
			err = s.restore(source)
		}
		if err != nil || installed != "state" {
			t.Errorf("%q is installed, %v", installed, err)
		}
	}
}

// textMachine appends the snapshots that it installs to a text.
type textMachine struct {
	Machine
	installed *string
}

func (m textMachine) Load(r io.Reader) (uint64, func() error, error) {
	b, err := io.ReadAll(r)
	return 9, func() error { *m.installed += string(b); return nil }, err
}
