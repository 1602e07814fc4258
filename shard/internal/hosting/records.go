package hosting

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/memory/claim"
	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
)

// This file tells a node what its replicas hold, for decisions on memory. A replica may show the past, so it catches up before anything
// is evicted or refused because of its state. See docs/decisions/0096-memory-of-nodes.md.

// Records measures the records of all replicas on a node. Any goroutine may use it.
type Records struct{ Manager *Manager }

// MemoryHeld returns how many bytes are reserved for the records of all replicas, with those that are being opened.
func (rs *Records) MemoryHeld() int64 {
	bytes := rs.Manager.opening.memoryHeld()
	for _, r := range rs.Manager.Table.All() {
		bytes += r.Group.FSM.Usage().MemoryHeld()
	}
	return bytes
}

// CountRecords adds 1 to count whenever one of the node's present replicas touches a record. It is for tests.
func (rs *Records) CountRecords(count *atomic.Int64) {
	for _, r := range rs.Manager.Table.All() {
		r.Group.FSM.Usage().CountRecords(count)
	}
}

// RecordUse returns what the node's replicas have in memory.
func (rs *Records) RecordUse() sizing.RecordUse { return rs.RecordUseOf(nil) }

// RecordUseOf is RecordUse with the part of a key's rule. key may be nil.
func (rs *Records) RecordUseOf(key []byte) sizing.RecordUse {
	use := sizing.RecordUse{Held: rs.MemoryHeld()}
	for _, r := range rs.Manager.Table.All() {
		g := r.Group.FSM.Usage().Use()
		g.Group = r.Group.ID
		if len(key) > 0 {
			g.Own = r.Group.FSM.Usage().RuleUse(key)
		}
		use.Groups = append(use.Groups, g)
	}
	return use
}

// CurrentRecordUse is RecordUseOf after the replicas have caught up. One that has not by the end of ctx has nothing pending or evictable.
func (rs *Records) CurrentRecordUse(ctx context.Context, key []byte) sizing.RecordUse {
	var current sync.Map
	tasks.InParallel(rs.Manager.Table.All(), func(_ int, r *Replica) {
		err := r.Reads.CatchUp(ctx)
		if err == nil {
			current.Store(r.Group.ID, true)
		}
	})
	use := rs.RecordUseOf(key)
	for i, g := range use.Groups {
		if _, caughtUp := current.Load(g.Group); !caughtUp {
			use.Groups[i] = sizing.GroupUse{Group: g.Group, Committed: g.Committed}
		}
	}
	return use
}

// quotaShare is the part of a rule's quota in one group.
type quotaShare struct {
	rule  int
	group uint64
}

// CheckQuotas returns the error with which a quota will refuse some writes, or nil.
func (rs *Records) CheckQuotas(ctx context.Context, c claim.Claim) *op.Error {
	m := rs.Manager.Map()
	if c.Uncertain {
		return nil
	}
	keys := map[quotaShare][][]byte{}
	for name := range c.Writes {
		key := []byte(name)
		share := quotaShare{rule: rulematch.Find(key, m.Rules), group: m.GroupOf(m.SlotOf(key))}
		if share.rule != rulematch.None && m.Rules[share.rule].MaxBytes != 0 && op.KindOf(key) == op.ValueKind {
			keys[share] = append(keys[share], key)
		}
	}
	for share := range keys {
		err := rs.checkQuota(ctx, m, share, keys[share], c)
		if err != nil && rs.conditionsHold(ctx, m, c.Conditions) {
			return err
		}
	}
	return nil
}

// conditionsHold is false if the node has no current replica of some key.
func (rs *Records) conditionsHold(ctx context.Context, m *placement.Map, conditions []claim.Condition) bool {
	states := map[uint64]*raftfsm.FSM{}
	for _, condition := range conditions {
		key := []byte(condition.Key)
		group := m.GroupOf(m.SlotOf(key))
		if states[group] == nil {
			states[group] = rs.currentState(ctx, group)
		}
		if states[group] == nil || (states[group].Usage().SizeOf(key) > 0) != condition.Exists {
			return false
		}
	}
	return true
}

// checkQuota takes the quota for unused if the node has no current replica of the group.
func (rs *Records) checkQuota(ctx context.Context, m *placement.Map, share quotaShare, keys [][]byte, c claim.Claim) *op.Error {
	fsm := rs.currentState(ctx, share.group)
	var growth, kept int64
	for _, key := range keys {
		w := c.Writes[string(key)]
		growth += w.Bytes
		if w.CopyOf != nil {
			growth += rs.currentSize(ctx, m.GroupOf(m.SlotOf(w.CopyOf)), w.CopyOf)
		}
		if w.Frees && fsm != nil {
			growth -= fsm.Usage().SizeOf(key)
		}
	}
	if fsm != nil {
		use := fsm.Usage().RuleUse(keys[0])
		kept = use.Bytes - use.Evictable
	}
	r := m.Rules[share.rule]
	quota := op.QuotaShare(r, m.Slots.Count(share.group))
	if quotas := m.QuotasOf(share.group); quotas != nil {
		quota = quotas[share.rule]
	}
	if growth <= max(c.Overdrawn(quota)-kept, 0) {
		return nil
	}
	policy := r.Policy(m.Settings.Policy())
	return &op.Error{Kind: op.KindOutOfMemory, Message: rulematch.OverQuota(r.Prefix, policy, growth, kept, quota) + rulematch.QuotaPolicy(policy)}
}

// currentState returns nil unless the node has a replica of the group in memory, and that catches up.
func (rs *Records) currentState(ctx context.Context, group uint64) *raftfsm.FSM {
	r := rs.Manager.Table.Serving(group)
	if r == nil {
		return nil
	}
	if err := r.Reads.CatchUp(ctx); err != nil {
		return nil
	}
	return r.Group.FSM
}

func (rs *Records) currentSize(ctx context.Context, group uint64, key []byte) int64 {
	fsm := rs.currentState(ctx, group)
	if fsm == nil {
		return 0
	}
	return fsm.Usage().SizeOf(key)
}
