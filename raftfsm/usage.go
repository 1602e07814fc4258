package raftfsm

import (
	"github.com/ringraft/ringraft/internal/data/forecast"
	"github.com/ringraft/ringraft/internal/memory/sizing"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
)

// This file tells a node how much memory the state takes, and for what. Nothing here changes the state.

// MemoryHeld returns the bytes of memory reserved for records and the feed. That includes records that a snapshot or a restore is bringing, and replaced
// ones that are still being written to a snapshot.
func (f *Usage) MemoryHeld() int64 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	t := f.state.Records()
	held := t.Cache().Footprint().Held + int64(t.Observers().Feed().HeldBytes()) + f.state.Workspace().MemoryHeld()
	if _, staged := f.state.Restore().Staged(); staged != nil {
		held += staged.Records().Cache().Footprint().Held
	}
	return held + f.incoming.Load() + f.snapshots.MemoryBeside(f.state)
}

// Use returns what the state has in memory. It leaves Group empty.
func (f *Usage) Use() sizing.GroupUse {
	f.mu.RLock()
	defer f.mu.RUnlock()
	t := f.state.Records()
	meter := f.state.Meter()
	counts := t.Observers().Counts()
	use := sizing.GroupUse{Limit: t.Settings().MaxBytes, Committed: meter.Committed(), Pending: meter.Usage().Total() - meter.Committed()}
	use.Events = t.Cache().EventBytes()
	use.Feed = int64(t.Observers().Feed().HeldBytes())
	use.Removed = sizing.Removals{Expired: counts.ExpiredKeys, Evicted: counts.EvictedKeys}
	if !t.Owned().Following() {
		use.Evictable = t.Partitions().Evictable()
	}
	return use
}

// SweepDue reports whether a Sweep would remove something. If so, the leader should propose a
// groupop.Sweep. It judges by group time or clock, whichever is later.
func (f *Usage) SweepDue(clock int64) bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.Meter().SweepDue(max(f.state.Now(), clock))
}

// Rules returns the usage of each rule.
func (f *Usage) Rules() *clusterop.RuleReport {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return &clusterop.RuleReport{Rules: f.state.Records().Partitions().Statuses(), Applying: f.state.Records().Order().Classifying()}
}

// RuleUse returns what the rule of a key has. It is zero for a key without a rule.
func (f *Usage) RuleUse(key []byte) sizing.RuleUse {
	f.mu.RLock()
	defer f.mu.RUnlock()
	i := f.state.Records().Partitions().Of(key)
	if i == 0 {
		return sizing.RuleUse{}
	}
	p := f.state.Records().Partitions().At(i)
	removed := sizing.Removals{Expired: p.Expired.Load(), Evicted: p.Evicted.Load()}
	return sizing.RuleUse{Removed: removed, Bytes: p.Bytes, Evictable: p.Bytes - p.Unevictable, Quota: p.Quota}
}

// SizeOf returns the logical bytes of a key, with all pages.
func (f *Usage) SizeOf(key []byte) int64 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.SizeOf(key)
}

// SampledGroup returns the limits and sizes that a forecast needs. It is for package shard.
func (f *Usage) SampledGroup() forecast.Group {
	f.mu.RLock()
	defer f.mu.RUnlock()
	s := f.state
	bytes := s.Meter().Committed()
	memory := forecast.Memory{Limit: s.Records().Settings().MaxBytes, Bytes: bytes, Kept: bytes - s.Records().Partitions().Evictable()}
	return forecast.Group{Memory: memory, Rules: s.Records().Partitions().ForecastRules()}
}

// DictionaryStatus describes a dictionary of a group.
type DictionaryStatus = records.DictionaryStatus

// Dictionaries returns those of the group.
func (f *Usage) Dictionaries() []DictionaryStatus {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.Records().Dictionaries().Statuses()
}
