package state_test

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/rule"
)

// TestReplicasSweepTheSameRecordsAfterASplit, also if one of them comes from a snapshot, and so has another layout in memory.
func TestReplicasSweepTheSameRecordsAfterASplit(t *testing.T) {
	t.Parallel()
	f, slot := Configured(t, 1<<40, true), op.XXHash.SlotOf([]byte("{a}"))
	for i := range 100 {
		Do(t, f, 1, Set(fmt.Sprint("{a}", i), "1"))
	}
	snap := TakeSnapshot(t, f)
	Do(t, f, 1, Set("{a}0", "2")) // while the snapshot is being written
	other := Restored(t, Persist(t, snap))
	Do(t, other, 1, Set("{a}0", "2"))
	both := func(o op.Write) {
		Do(t, f, 1, o)
		Do(t, other, 1, o)
		if f.Mark() != other.Mark() {
			t.Fatalf("after %T, one replica has %+v, the other %+v", o, f.Mark(), other.Mark())
		}
	}
	both(groupop.Split{Change: 7, Child: 5, Slots: []groupop.SlotRun{{First: slot, Last: slot}}})
	both(groupop.EndSplit{Change: 7, Gone: true})
	for f.Usage().SweepDue(1) {
		both(groupop.Sweep{Limit: 7})
	}
}

// TestTheGroupsOwnRecordsEvictNothing: a split leaves a full group without a free byte, and the next split or election stores a record.
func TestTheGroupsOwnRecordsEvictNothing(t *testing.T) {
	t.Parallel()
	for _, policy := range []rule.Policy{rule.AllKeysLRU, rule.NoEviction} {
		settings := WithCompact(true)
		settings.Eviction = op.Eviction(policy)
		f := raftfsm.New(raftfsm.Config{Settings: settings})
		Fill(t, f, 2000, 1000)
		settings.MaxBytes = f.Stats().Bytes
		Do(t, f, 1, groupop.Configure{Settings: settings})
		for _, o := range []op.Write{txnop.Hold{TTL: 200, Backup: 1}, lockop.Lead{}, groupop.Sweep{Limit: 100}} {
			res := Do(t, f, 2, o)[0]
			if keys := f.Stats().Keys; res.Err != nil || keys != 2000 {
				t.Errorf("%v: %T leaves %d of 2000 keys, with the error %v", policy, o, keys, res.Err)
			}
		}
	}
}

func TestKeysThatASplitHasMovedAreNotCounted(t *testing.T) {
	t.Parallel()
	f, slot := raftfsm.New(raftfsm.Config{Settings: WithCompact(true)}), op.XXHash.SlotOf([]byte("{a}"))
	for i := range 10 {
		for _, prefix := range []string{"{a}", "{b}", "@db1:{a}", "@db2:{a}", "@db2:{b}"} {
			Do(t, f, 1, op.Set{Key: fmt.Append(nil, prefix, i), TTL: int64(i%2) * 1000})
		}
	}
	Do(t, f, 1, FlushOf(1<<2, 0))
	ten := clusterop.KeyCount{Keys: 10, Expiring: 5}
	Do(t, f, 1, groupop.Split{Change: 7, Child: 5, Slots: []groupop.SlotRun{{First: slot, Last: slot}}})
	if s := f.Stats(); s.Keys != 30 || s.WithoutLeaving().Databases != (clusterop.DatabaseCounts{ten}) {
		t.Errorf("during the split: %d keys, of which %v stay; want 30 and 10", s.Keys, s.WithoutLeaving().Databases)
	}
	Do(t, f, 1, groupop.EndSplit{Change: 7, Gone: true})
	for f.Usage().SweepDue(1) {
		if s := f.Stats(); s.Keys != 10 || s.Expiring != 5 || s.Databases != (clusterop.DatabaseCounts{ten}) {
			t.Fatalf("%d keys, by database %v; want %v", s.Keys, s.Databases, ten)
		}
		Do(t, f, 1, groupop.Sweep{Limit: 7})
	}
}
