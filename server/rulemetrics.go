package server

import (
	"cmp"
	"fmt"
	"sync"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

// The metrics of rules. They have no label for the group, so the limit on rules bounds the series. A sum over all nodes counts
// everything once: hits and misses come from all replicas, and the rest from leaders.

var (
	ruleKeys    = gauge("rule_keys", "Keys under a rule, in the groups that the node leads.", "rule")
	ruleBytes   = gauge("rule_bytes", "Logical bytes of these keys.", "rule")
	ruleSaved   = gauge("rule_saved_bytes", "How many more bytes these keys would have without compression.", "rule")
	ruleQuota   = gauge("rule_quota_bytes", "The share of the rule's quota that these groups have. 0 is no quota.", "rule")
	ruleFullest = gauge("rule_quota_used_ratio", "How much of its share the fullest of these groups uses. Only rules with a quota have it.", "rule", "policy")
	ruleHits    = counter("rule_hits", "Reads at this node that found their key.", "rule")
	ruleMisses  = counter("rule_misses", "Reads at this node that did not find their key.", "rule")
	ruleEvicted = counter("rule_evicted", "Keys that were evicted while the node led their group.", "rule")

	ruleMetrics = []metric{ruleKeys, ruleBytes, ruleSaved, ruleQuota, ruleFullest, ruleHits, ruleMisses, ruleEvicted}
)

// ruleTotal is the usage of a rule at a node.
type ruleTotal struct {
	rule.Usage
	quota   int64
	fullest float64
	policy  string
}

// ruleTotals adds up the replicas of a node. Its counters grow by what each replica has counted since the last scrape. Plain sums would
// jump when a replica or a leadership moves. The zero value is ready.
type ruleTotals struct {
	mu     sync.Mutex
	last   map[ruleInGroup]rule.Usage
	totals map[string]ruleTotal // by label
}

type ruleInGroup struct {
	label string
	group uint64
}

// update returns the totals by label. It calls status under its lock, so that concurrent scrapes see the counters in order.
func (t *ruleTotals) update(status func() clusterop.NodeStatus) map[string]ruleTotal {
	t.mu.Lock()
	defer t.mu.Unlock()
	last, totals := map[ruleInGroup]rule.Usage{}, map[string]ruleTotal{}
	for _, r := range status().Replicas {
		for _, s := range r.Rules.All() {
			at := ruleInGroup{ruleLabel(s), r.Group}
			sum, begun := totals[at.label]
			if old := t.totals[at.label]; !begun {
				sum.Hits, sum.Misses, sum.Evicted = old.Hits, old.Misses, old.Evicted
			}
			sum.add(s, t.last[at], r.Role == "leader")
			if r.Role == "leader" && !s.Default {
				sum.quota -= r.Rules.Loans[s.Prefix]
			}
			totals[at.label], last[at] = sum, s.Usage
		}
	}
	t.last, t.totals = last, totals
	return totals
}

func (t *ruleTotal) add(s rule.Status, before rule.Usage, leads bool) {
	t.Hits += growth(before.Hits, s.Hits)
	t.Misses += growth(before.Misses, s.Misses)
	if !leads {
		return
	}
	t.Evicted += growth(before.Evicted, s.Evicted)
	t.Keys, t.Bytes, t.quota = t.Keys+s.Keys, t.Bytes+s.Bytes, t.quota+s.MaxBytes
	t.Saved += s.Saved
	if s.MaxBytes > 0 {
		t.fullest, t.policy = max(t.fullest, float64(s.Bytes)/float64(s.MaxBytes)), s.Evict
	}
}

// growth returns what a counter has counted between two readings. A lower one has started again.
func growth(before, now uint64) uint64 {
	if now < before {
		return now
	}
	return now - before
}

func ruleLabel(s rule.Status) string {
	if s.Default {
		return "(default)"
	}
	if db, name := database.Split([]byte(s.Prefix)); db >= database.LowCount {
		return fmt.Sprintf("(database %d)%s", db, labelOf(string(name)))
	}
	return cmp.Or(labelOf(s.Prefix), "(empty)")
}

func (s scrape) rules(totals map[string]ruleTotal) {
	for label, t := range totals {
		s.tell(ruleKeys, float64(t.Keys), label)
		s.tell(ruleBytes, float64(t.Bytes), label)
		s.tell(ruleSaved, float64(t.Saved), label)
		s.tell(ruleQuota, float64(t.quota), label)
		s.tell(ruleHits, float64(t.Hits), label)
		s.tell(ruleMisses, float64(t.Misses), label)
		s.tell(ruleEvicted, float64(t.Evicted), label)
		if t.quota > 0 {
			s.tell(ruleFullest, t.fullest, label, t.policy)
		}
	}
}
