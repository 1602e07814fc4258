package duties

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/shard/internal/group"
)

// Settings and rules go from the cluster map into the log of each group. So they change at the same index on all replicas.

// newSettings returns the settings of the cluster map, and whether the group has older ones that differ.
func newSettings(g *group.Group) (want op.GroupSettings, differ bool) {
	m := g.Map()
	on := compat.At(m.FeatureLevel).Switches()
	want = op.GroupSettings{
		MaxBytes: m.MaxBytesOf(g.ID), Epoch: m.Epoch, Eviction: op.Eviction(m.Settings.Policy()),
		Corrected: on.Corrected, LikeRedis: on.LikeRedis,
		DensePages: on.DensePages, Routine: on.Routine, Compact: on.Compact,
		SafeEviction: on.SafeEviction, LongRecords: on.LongRecords, Tenants: on.Tenants, LenientLocks: on.LenientLocks,
		SafeDefaults: on.SafeDefaults,
	}
	have := g.FSM.Settings()
	if want.Epoch <= have.Epoch {
		return have, false
	}
	if m.Settings.Automatic && m.Divided != 0 && want.MaxBytes < have.MaxBytes {
		want.MaxBytes = stretched(want.MaxBytes, min(g.FSM.Stats().Bytes, have.MaxBytes))
	}
	if want.Compact && m.Groups.Undivided(g.ID) {
		want.MaxBytes = min(want.MaxBytes, have.MaxBytes) // the group has lowered it by what the other half took
	}
	want.Rules = g.RulesIn(m)
	return want, want.Packed() != have.Packed() || want.Rules != have.Rules
}

// AwaitsFormats reports whether the group has yet to apply the settings that choose the formats of its cluster. A new group starts
// without them.
func AwaitsFormats(g *group.Group) bool {
	want, _ := newSettings(g)
	have := g.FSM.Settings()
	return want.Compact != have.Compact || want.LongRecords != have.LongRecords
}

// stretchShare: a group may keep one in so many bytes more than its limit after a split.
const stretchShare = 32

// stretched returns the limit for a group that holds so many bytes. Both halves of a split have all sessions, so those of a full group
// hold a little more than its limit. That must not evict keys.
func stretched(limit, bytes int64) int64 {
	if bytes > limit && bytes <= limit+limit/stretchShare {
		return bytes
	}
	return limit
}

// Configure proposes new settings. Only the leader does this. A split divides automatic limits and quotas. So new settings wait until the
// records of the other half are gone, or the group would evict its own.
func (d *Leader) Configure() {
	want, differ := newSettings(d.group)
	if !differ || d.group.FSM.Shedding() {
		return
	}
	wasIdle := d.configuring.CompareAndSwap(false, true)
	if !wasIdle {
		return
	}
	configure := groupop.Configure{Settings: want}
	d.group.Propose(configure, group.Encode(configure), group.ReplyFunc(func(op.Result) {
		d.configuring.Store(false)
	}))
}

// SettingsEpoch returns the epoch of a map whose settings the replica has.
func SettingsEpoch(g *group.Group) uint64 {
	if want, differ := newSettings(g); !differ {
		return want.Epoch
	}
	return g.FSM.Settings().Epoch
}
