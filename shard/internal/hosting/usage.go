package hosting

import (
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
)

// This file keeps loans and the bonus in step with fast writers. It watches the groups that this node leads: at each tick, after many
// written bytes, and after a change of the map. See docs/decisions/0096-memory-of-nodes.md.

const (
	// usagePause is the least time between two checks.
	usagePause = 5 * time.Millisecond
	// The meta leader hears of a change by one in usageStep bytes of a limit. Without loans, one in usageFloor bytes must be used.
	usageStep  = 32
	usageFloor = 8
	// It also hears when the allocator's overhead grows by one in overheadStep bytes of a limit.
	overheadStep = 128
	// The usage of a full group stays the same while its keys change. So it also hears when one in turnoverStep keys was evicted, but only
	// once in turnoverPause.
	turnoverStep  = 8
	turnoverPause = 100 * time.Millisecond
)

// reportedUsage is what a group held when the meta leader last heard of it. Only WatchUsage uses it.
type reportedUsage struct {
	applied  uint64 // the index at the last check
	bytes    int64
	overhead int64 // the memory that the records hold beyond their bytes
	prefixes map[string]int64
	evicted  map[string]uint64 // keys so far, by the prefix of their rule
	at       time.Time
}

// CheckUsageSoon wakes WatchUsage, if groups lend or have a bonus. It does not block.
func (mg *Manager) CheckUsageSoon() {
	if m := mg.Map(); m.Bonus > 0 || m.Lends() {
		mg.usageDue.Send()
	}
}

// WatchUsage runs until the node stops.
func (mg *Manager) WatchUsage() {
	unreported := false
	var configured uint64 // an epoch
	for tasks.Pause(mg.Context, usagePause) {
		select {
		case <-mg.Context.Done():
			return
		case <-mg.usageDue:
		}
		m := mg.Map()
		for _, r := range mg.Table.All() {
			if !r.Group.LeadsWithTime() {
				continue
			}
			if m.Epoch != configured {
				r.duties.Configure()
			}
			changed := r.noteUsage(m)
			unreported = unreported || changed
		}
		configured = m.Epoch
		if unreported {
			unreported = !mg.Meta().RequestDivision(mg.Context)
		}
	}
}

// noteUsage reports whether the group's usage has changed enough to matter for loans or the bonus.
func (r *Replica) noteUsage(m *placement.Map) (changed bool) {
	fsm := r.Group.FSM
	now := reportedUsage{applied: fsm.Applied()}
	if now.applied == r.reported.applied {
		return false
	}
	r.reported.applied = now.applied
	hasLoans := m.Groups.HasLoans()
	differs := func(before, after, limit int64) bool {
		most := max(before, after)
		return most-min(before, after) > limit/usageStep && (hasLoans || most > limit/usageFloor)
	}
	stats := fsm.Stats()
	now.bytes = stats.Bytes + stats.Staged
	now.overhead = max(stats.MemoryHeld-stats.Bytes, 0)
	limit := stats.Settings.MaxBytes
	wastesMore := m.Bonus > 0 && now.overhead-r.reported.overhead > limit/overheadStep
	changed = m.Settings.Automatic && (wastesMore || differs(r.reported.bytes, now.bytes, limit))
	now.prefixes = map[string]int64{}
	rules := fsm.Usage().Rules().Rules
	for _, s := range rules {
		if rulematch.DividesQuota(s.Rule) {
			now.prefixes[s.Prefix] = s.Bytes
			changed = changed || differs(r.reported.prefixes[s.Prefix], s.Bytes, s.MaxBytes)
		}
	}
	now.at = time.Now()
	now.evicted = evictionsOf(rules)
	changed = changed || m.Lends() && r.reported.hasTurnedOver(rules, now.at)
	if changed {
		r.reported = now
	}
	r.reported.overhead = min(r.reported.overhead, now.overhead)
	return changed
}

func evictionsOf(rules []rule.Status) map[string]uint64 {
	evicted := map[string]uint64{}
	for _, s := range rules {
		evicted[s.Prefix] += s.Evicted
	}
	return evicted
}

// hasTurnedOver reports whether a rule has evicted many of its keys since the report.
func (u *reportedUsage) hasTurnedOver(rules []rule.Status, now time.Time) bool {
	return now.Sub(u.at) >= turnoverPause && slices.ContainsFunc(rules, func(s rule.Status) bool {
		return s.Evicted > u.evicted[s.Prefix]+uint64(s.Keys/turnoverStep)
	})
}

// describeRecency returns the value of clusterop.RuleReport.Recency.
func (r *Replica) describeRecency() []byte {
	if !r.Group.Raft.Leads() || !r.Group.Map().Lends() {
		return nil
	}
	return op.EncodeDetail(r.Group.FSM.Order().Recency())
}

// describeLoans adds the group's loans to a status, and what the meta leader must know to take them back.
func (r *Replica) describeLoans(s *clusterop.ReplicaStatus) {
	m := r.Group.Map()
	g, _ := m.Group(r.Group.ID)
	if g.Loans == nil {
		return
	}
	own := m.WithoutLoans()
	s.Loan = s.Limit - own.MaxBytesOf(g.ID)
	if len(g.Loans.Quotas) == 0 || len(s.Rules.Rules) == 0 {
		return
	}
	shares := op.NewGroupRules(m.Rules, m.Slots.Count(g.ID)).WithQuotas(own.QuotasOf(g.ID)).Quotas()
	s.Rules.Loans = map[string]int64{}
	s.Rules.Kept = map[string]int64{}
	for i, quota := range m.Rules {
		if g.Loans.Quotas[quota.Prefix] != 0 {
			use := r.Group.FSM.Usage().RuleUse([]byte(quota.Prefix))
			s.Rules.Loans[quota.Prefix] = use.Quota - shares[i]
			s.Rules.Kept[quota.Prefix] = use.Bytes - use.Evictable
		}
	}
}
