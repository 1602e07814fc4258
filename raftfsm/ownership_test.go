package raftfsm

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/op"
)

// TestReplicasSweepTheSameRecordsAfterASplit, also if one of them comes from a snapshot, and so has another layout in memory.
func TestReplicasSweepTheSameRecordsAfterASplit(t *testing.T) {
	t.Parallel()
	f, slot := configured(t, 1<<40, true), op.SlotOf([]byte("{a}"))
	for i := range 100 {
		do(t, f, 1, set(fmt.Sprint("{a}", i), "1"))
	}
	snap := takeSnapshot(t, f)
	do(t, f, 1, set("{a}0", "2")) // while the snapshot is being written
	other := restored(t, persist(t, snap))
	do(t, other, 1, set("{a}0", "2"))
	both := func(o op.Write) {
		do(t, f, 1, o)
		do(t, other, 1, o)
		if f.Mark() != other.Mark() {
			t.Fatalf("after %T, one replica has %+v, the other %+v", o, f.Mark(), other.Mark())
		}
	}
	both(op.Split{Change: 7, Child: 5, Slots: []op.SlotRun{{First: slot, Last: slot}}})
	both(op.EndSplit{Change: 7, Gone: true})
	for f.SweepDue(1) {
		both(op.Sweep{Limit: 7})
	}
}
