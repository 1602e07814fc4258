package limits_test

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/rule"
)

func tenantSettings(rules ...rule.Rule) op.GroupSettings {
	settings := CurrentSettings(64 << 20)
	settings.Rules = op.NewGroupRules(rules, op.Slots)
	return settings
}

func TestAFlushLeavesTheQuotasOfOtherDatabasesInForce(t *testing.T) {
	t.Parallel()
	flushed := rule.Rule{Prefix: KeyIn(200, ""), Evict: "never", MaxBytes: 1 << 20}
	other := rule.Rule{Prefix: KeyIn(201, ""), Evict: "never", MaxBytes: 1 << 20}
	f := raftfsm.New(raftfsm.Config{Settings: tenantSettings(flushed, other)})
	Do(t, f, 1, PushKilos(KeyIn(200, "list"), 100))
	fillUp(t, f, flushed.Prefix)
	fillUp(t, f, other.Prefix)
	before := f.Usage().Rules().Rules[2]
	Do(t, f, 1, op.Flush{Slots: []uint16{0}, HighDatabase: 200})
	for _, replica := range []*raftfsm.FSM{f, Restored(t, Persist(t, TakeSnapshot(t, f)))} {
		if got := replica.Usage().Rules(); got.Applying || got.Rules[1].Bytes != 0 || got.Rules[2] != before {
			t.Errorf("after the flush: %+v, want an empty rule and %+v", got, before)
		}
		results := Do(t, replica, 1, PushKilos(KeyIn(200, "new"), 500), PushKilos(KeyIn(201, "new"), 500))
		if results[0].Err != nil || KindOf(results[1]) != op.KindOutOfMemory {
			t.Errorf("got %v and %v, want room only in the flushed database", results[0].Err, results[1].Err)
		}
	}
}

func TestAStatInATransactionCountsPages(t *testing.T) {
	t.Parallel()
	stat := op.Stat{Key: []byte("list")}
	ops := []op.Op{PushKilos("list", 30), stat}
	for _, settings := range []op.GroupSettings{AtLevel(op.Transfers, tenantSettings()), tenantSettings()} {
		f := raftfsm.New(raftfsm.Config{Settings: settings})
		for _, entry := range [][]op.Write{
			{txnop.Txn{Then: ops}},
			{txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: ops}, txnop.Finish{Attempt: AttemptOf(1, 1), Commit: true}},
		} {
			inside := Do(t, f, 1, entry...)[0].Results[1].Number
			outside := Read(f, stat, 0, nil).Number
			if (inside == outside) != settings.Tenants {
				t.Errorf("%s with the switch %t: %d bytes, and %d afterwards", entry[0].Code(), settings.Tenants, inside, outside)
			}
		}
	}
}
