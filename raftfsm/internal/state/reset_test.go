package state_test

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

const resetAt = 1_800_000_000_000

// afterReset returns a group that has the lower half of the slots.
func afterReset(t *testing.T, number uint64) *raftfsm.FSM {
	t.Helper()
	state, err := NewFSM().Snapshots().ResetState(raftfsm.Reset{Group: 2, Number: number, Epoch: 9, Time: resetAt}, func(slot uint16) bool { return slot < op.Slots/2 })
	if err != nil {
		t.Fatal(err)
	}
	return Restored(t, Persist(t, state))
}

// The archive takes the time of a base from its state, and offers it from then on.
func TestTheEmptyStateHasTheTimeOfItsReset(t *testing.T) {
	t.Parallel()
	if got := afterReset(t, 1).Time(); got != resetAt {
		t.Errorf("got %d, want %d", got, resetAt)
	}
}

// A node with an old map may still send it the keys of a group that was split off.
func TestAGroupServesOnlyItsOwnSlotsAfterAReset(t *testing.T) {
	t.Parallel()
	f := afterReset(t, 1)
	for _, key := range []string{"a", "b", "c", "d", "e", "f", "g", "h"} {
		own := op.XXHash.SlotOf([]byte(key)) < op.Slots/2
		written, read := Do(t, f, resetAt, Set(key, "v"))[0], Get(f, key, resetAt)
		if (written.Err == nil) != own || (read.Err == nil) != own {
			t.Errorf("%s is its own: %t; a write gets %v, and a read %v", key, own, written.Err, read.Err)
		}
	}
}

func TestNoSessionIDComesTwiceAfterResetsAndSplits(t *testing.T) {
	t.Parallel()
	seen := map[uint64]bool{Open(t, NewFSM(), resetAt): true}
	for number := uint64(1); number <= 2; number++ {
		parent := afterReset(t, number)
		state, _, _, err := parent.Snapshots().CaptureChild(10, 1)
		if err != nil {
			t.Fatal(err)
		}
		child := Restored(t, Persist(t, state))
		split := groupop.Split{Change: 10, Child: 3, Slots: []groupop.SlotRun{{First: 1, Last: 2}}}
		Do(t, parent, resetAt, split)
		child.State().Split(split)
		for slot, f := range []*raftfsm.FSM{parent, child} {
			opened := Do(t, f, resetAt, op.OpenSession{OnSlot: uint16(slot), TTL: op.MinSessionTTL})[0]
			if opened.Err != nil {
				t.Fatal(opened.Err)
			}
			id := uint64(opened.Number)
			if seen[id] {
				t.Errorf("after reset %d, session %#x is opened again", number, id)
			}
			seen[id] = true
		}
	}
}

// The executor deletes the lease of an absent key, and the Go client the key.
func TestALostDecisionEndsTheLoadsOfDeletedKeys(t *testing.T) {
	t.Parallel()
	key := []byte("page")
	for name, deleted := range map[string][]byte{"key": key, "lease": op.XXHash.LeaseKey(key)} {
		f := NewFSM()
		claim := op.ClaimLoads{Loads: []op.Load{{Key: key}}, Owner: 1, TTL: op.MaxLoadLease}
		prepare := prepareOf(txnop.Txn{Then: []op.Op{op.Delete{Key: deleted}}})
		Do(t, f, 1000, claim, prepare)
		if !f.State().HasLease(key) {
			t.Fatal("the load has no lease")
		}
		Do(t, f, 1001, txnop.Finish{Attempt: prepare.Attempt, Unknown: true, AllRemovals: true})
		if f.State().HasLease(key) {
			t.Errorf("after a delete of the %s, the load can still store its value", name)
		}
	}
}
