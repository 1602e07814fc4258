package raftfsm

import (
	"github.com/ringraft/ringraft/internal/memory/sizing"
)

// This file tells a node about quotas before it proposes a write. Nothing here changes the state.

// RuleUse returns what the rule of a key has. It is zero for a key without a rule.
func (f *FSM) RuleUse(key []byte) sizing.RuleUse {
	f.mu.RLock()
	defer f.mu.RUnlock()
	i := f.state.records.partitions.Of(key)
	if i == 0 {
		return sizing.RuleUse{}
	}
	p := f.state.records.partitions.At(i)
	removed := sizing.Removals{Expired: p.Expired.Load(), Evicted: p.Evicted.Load()}
	return sizing.RuleUse{Removed: removed, Bytes: p.Bytes, Evictable: p.Bytes - p.Unevictable, Quota: p.Quota}
}

// SizeOf returns the logical bytes of a key, with all pages.
func (f *FSM) SizeOf(key []byte) int64 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.SizeOf(key)
}
