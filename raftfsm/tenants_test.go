package raftfsm

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/rule"
)

func tenantSettings(rules ...rule.Rule) op.GroupSettings {
	settings := currentSettings(64 << 20)
	settings.Rules = op.NewGroupRules(rules, op.Slots)
	return settings
}

func TestAFlushLeavesTheQuotasOfOtherDatabasesInForce(t *testing.T) {
	t.Parallel()
	flushed := rule.Rule{Prefix: keyIn(200, ""), Evict: "never", MaxBytes: 1 << 20}
	other := rule.Rule{Prefix: keyIn(201, ""), Evict: "never", MaxBytes: 1 << 20}
	f := New(Config{Settings: tenantSettings(flushed, other)})
	do(t, f, 1, pushKilos(keyIn(200, "list"), 100))
	fillUp(t, f, flushed.Prefix)
	fillUp(t, f, other.Prefix)
	before := f.Rules().Rules[2]
	do(t, f, 1, op.Flush{Slots: []uint16{0}, HighDatabase: 200})
	for _, replica := range []*FSM{f, restored(t, persist(t, takeSnapshot(t, f)))} {
		if got := replica.Rules(); got.Applying || got.Rules[1].Bytes != 0 || got.Rules[2] != before {
			t.Errorf("after the flush: %+v, want an empty rule and %+v", got, before)
		}
		results := do(t, replica, 1, pushKilos(keyIn(200, "new"), 500), pushKilos(keyIn(201, "new"), 500))
		if results[0].Err != nil || kindOf(results[1]) != op.KindOutOfMemory {
			t.Errorf("got %v and %v, want room only in the flushed database", results[0].Err, results[1].Err)
		}
	}
}

func TestAStatInATransactionCountsPages(t *testing.T) {
	t.Parallel()
	stat := op.Stat{Key: []byte("list")}
	ops := []op.Op{pushKilos("list", 30), stat}
	for _, settings := range []op.GroupSettings{atLevel(op.Transfers, tenantSettings()), tenantSettings()} {
		f := New(Config{Settings: settings})
		for _, entry := range [][]op.Write{
			{op.Txn{Then: ops}},
			{op.Prepare{Attempt: attemptOf(1, 1), Ops: ops}, op.Finish{Attempt: attemptOf(1, 1), Commit: true}},
		} {
			inside := do(t, f, 1, entry...)[0].Results[1].Number
			outside := f.Read(stat, 0, nil).Number
			if (inside == outside) != settings.Tenants {
				t.Errorf("%s with the switch %t: %d bytes, and %d afterwards", entry[0].Code(), settings.Tenants, inside, outside)
			}
		}
	}
}
