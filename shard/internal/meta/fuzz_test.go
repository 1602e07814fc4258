package meta

import (
	"bytes"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

// threeNodes returns a map of three nodes and two groups.
func threeNodes(tb testing.TB) placement.Map {
	tb.Helper()
	nodes := []placement.Node{{ID: "n1", Incarnation: "a"}, {ID: "n2", Incarnation: "b"}, {ID: "n3", Incarnation: "c"}}
	m, err := placement.New("c", nodes, 2, 3, placement.Settings{MaxBytes: op.DefaultMaxBytes, MaxValueBytes: op.DefaultMaxValue})
	if err != nil {
		tb.Fatal(err)
	}
	return m
}

// seedDocuments adds a map, some commands, and malformed documents.
func seedDocuments(f *testing.F) {
	m := threeNodes(f)
	for _, v := range []any{
		m, Command{}, Command{Init: &m}, Command{Node: &m.Nodes[0]}, Command{Setting: &Setting{"max-bytes", "9MiB"}}, Command{Prefer: &Preference{1, "n2"}},
	} {
		f.Add(op.EncodeDetail(v))
	}
	f.Add(bytes.Repeat([]byte{0x81, 0xa1, 'x'}, 1000)) // deep
	f.Add([]byte{0x81, 0xa5, 'n', 'o', 'd', 'e', 's', 0xdd, 0xff, 0xff, 0xff, 0xff})
}

// FuzzMetaCommand: any entry of the meta group's log leaves a map that is valid, and
// changes its epoch or nothing.
func FuzzMetaCommand(f *testing.F) {
	seedDocuments(f)
	f.Fuzz(func(t *testing.T, entry []byte) {
		state, first := NewState(func(placement.Map) {}), threeNodes(t)
		state.set(first)
		state.Apply(entry)
		after := state.current
		if err := after.Check(); err != nil {
			t.Fatalf("the map is %v", err)
		}
		if after.Epoch == first.Epoch && !bytes.Equal(op.EncodeDetail(after), op.EncodeDetail(first)) {
			t.Fatal("the map changed, and its epoch did not")
		}
	})
}

// FuzzMetaSnapshot: a state that is encoded is a valid map or refused.
func FuzzMetaSnapshot(f *testing.F) {
	seedDocuments(f)
	f.Fuzz(func(t *testing.T, encoded []byte) {
		state := NewState(func(placement.Map) {})
		state.set(threeNodes(t))
		install, err := state.Decode(encoded)
		if err != nil {
			return
		}
		install()
		if m := state.current; m.Epoch != 0 && m.Check() != nil {
			t.Fatalf("restored a map that is %v", m.Check())
		}
	})
}
