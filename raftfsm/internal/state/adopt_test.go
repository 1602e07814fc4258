package state_test

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestAWrongGuardFromABackupDoesNotHaltTheGroup: a backup may have records that no node has written.
func TestAWrongGuardFromABackupDoesNotHaltTheGroup(t *testing.T) {
	t.Parallel()
	f, key := NewFSM(), []byte("key")
	slot := op.XXHash.SlotOf(key)
	guard := op.Adopted{Key: op.AttachedKey(slot, op.GuardKind, LockName), Record: op.Record{Value: []byte("bad"), Version: 1, Protected: true}}
	if res := Do(t, f, 1000, groupop.Adopt{OnSlot: slot, Records: []op.Adopted{guard}})[0]; res.Err != nil {
		t.Fatal(res.Err)
	}
	if res := Do(t, f, 1000, txnop.Fenced{Name: LockName, Token: 5, Since: 1000, Op: op.Set{Key: key}})[0]; res.Err != nil {
		t.Error(res.Err)
	}
}

// TestBackupsKeepTransactionsOutOneAtATime: otherwise the end of one would let them into the middle of the other.
func TestBackupsKeepTransactionsOutOneAtATime(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	for i, step := range []struct {
		hold         txnop.Hold
		found, unmet bool
	}{
		{txnop.Hold{TTL: 1000, Backup: 1}, false, false},
		{txnop.Hold{TTL: 1000, Backup: 2}, false, true},
		{txnop.Hold{Backup: 2}, false, true},
		{txnop.Hold{TTL: 1000, Backup: 1}, true, false},
		{txnop.Hold{Backup: 1}, true, false},
		{txnop.Hold{TTL: 1000, Backup: 2}, false, false},
	} {
		if res := Do(t, f, 1000, step.hold)[0]; res.Err != nil || res.Found != step.found || res.Unmet != step.unmet {
			t.Errorf("step %d: %+v", i, res)
		}
	}
}
