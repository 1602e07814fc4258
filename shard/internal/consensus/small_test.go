package consensus

import (
	"bytes"
	"io"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
)

// TestSmallStatesOutliveASnapshot, and one that is damaged leaves the state as it is.
func TestSmallStatesOutliveASnapshot(t *testing.T) {
	t.Parallel()
	from := SmallMachine(new(tally))
	from.ApplyBatch([]*raft.Log{{Index: 4}, {Index: 5, Type: raft.LogConfiguration}, {Index: 6}})
	s, err := from.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	snapshot := []byte(s.(smallSnapshot))
	restored := new(tally)
	to := SmallMachine(restored)
	for i := range snapshot {
		damaged := slices.Clone(snapshot)
		damaged[i]++
		if to.Restore(io.NopCloser(bytes.NewReader(damaged))) == nil || to.Restore(io.NopCloser(bytes.NewReader(snapshot[:i]))) == nil {
			t.Errorf("a snapshot was restored that is damaged at byte %d, or ends there", i)
		}
	}
	if *restored != (tally{}) || to.Applied() != 0 {
		t.Errorf("damaged snapshots left %+v at index %d", *restored, to.Applied())
	}
	if err := to.Restore(io.NopCloser(bytes.NewReader(snapshot))); err != nil {
		t.Fatal(err)
	}
	if restored.commands != 2 || to.Applied() != 6 {
		t.Errorf("restored %d commands at index %d, want 2 at 6", restored.commands, to.Applied())
	}
}
