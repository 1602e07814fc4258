package eviction

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/rule"
)

// Behavior names what the switches of a group change about eviction. Entries of older feature levels must replay unchanged.
type Behavior struct{ settings *op.GroupSettings }

// BehaviorOf returns a view of the settings. It follows their later changes.
func BehaviorOf(settings *op.GroupSettings) Behavior { return Behavior{settings} }

// ReservesForGrantedLocks holds from level 37 on. Before, the EXPIRE after a SETNX could find the share of locks full.
func (b Behavior) ReservesForGrantedLocks() bool { return b.settings.Corrected }

// FreesPagesUnchecked holds from level 41 on. Before, the inner pages of a removed collection passed the memory check as they shrank.
func (b Behavior) FreesPagesUnchecked() bool { return b.settings.LikeRedis }

// CountsPendingWrites holds below level 44. Staged and prepared writes evicted keys, although they could still be refused.
func (b Behavior) CountsPendingWrites() bool { return !b.settings.Routine }

// ReservesForTables holds from level 44 on. Before, sessions and transactions had no memory of their own, and evicted keys.
func (b Behavior) ReservesForTables() bool { return b.settings.Routine }

// ExpiresBetweenEvictions holds from level 44 on. Before, a group without rules removed expired records only ahead of a write.
func (b Behavior) ExpiresBetweenEvictions() bool { return b.settings.Routine }

// ExemptsMetadata holds with the switch Compact. Before, the records of elections, splits and restores evicted keys.
func (b Behavior) ExemptsMetadata() bool { return b.settings.Compact }

// evictsVolatileFirst holds from level 50 on. Before, the default policy treated strings with and without a TTL alike.
func (b Behavior) evictsVolatileFirst() bool { return b.settings.SafeEviction }

// admitsByPolicy holds from level 50 on. Before, every policy refused a lock beyond the share of locks.
func (b Behavior) admitsByPolicy() bool { return b.settings.SafeEviction }

// UndoIgnoresTables holds from level 56 on. Before, its own session kept an undo from filling the group again.
func (b Behavior) UndoIgnoresTables() bool { return b.settings.LongRecords }

// UnpinsFlushed holds from level 59 on. Before, a locked collection counted as used even if it was flushed, which brought it back.
func (b Behavior) UnpinsFlushed() bool { return b.settings.Tenants }

// lenientWithLocks holds from level 60 on. Before, the default and volatile policies refused a lock beyond the share, and the allkeys
// policies kept every value that was set with NX in the sticky list.
func (b Behavior) lenientWithLocks() bool { return b.settings.LenientLocks }

// explainsRefusals holds from level 60 on. Before, most errors named neither the policy nor a remedy.
func (b Behavior) explainsRefusals() bool { return b.settings.LenientLocks }

// TouchesYoung holds from level 60 on. Before, a touch left the youngest quarter of a list alone, and so the only key of a rule.
func (b Behavior) TouchesYoung() bool { return b.settings.LenientLocks }

// KeepsEvents holds under noeviction from level 61 on. Before, a full group dropped the oldest events of outboxes under every policy.
func (b Behavior) KeepsEvents() bool {
	return b.settings.SafeDefaults && rule.Policy(b.settings.Eviction) == rule.NoEviction
}
