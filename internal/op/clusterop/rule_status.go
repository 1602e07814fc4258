package clusterop

import (
	"slices"

	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

// RuleStatuses sums up what the replicas report. It returns the rules in their order, those of databases from 16 on behind them by
// number, and last the keys without a rule. Evict is always the name of the policy that applies.
func RuleStatuses(rules []rule.Rule, cluster rule.Policy, nodes []NodeStatus) []rule.Status {
	all := make([]rule.Status, len(rules), len(rules)+1)
	for i, r := range rules {
		r.Evict = r.Policy(cluster).String()
		all[i].Rule = r
	}
	all = append(all, rule.Status{Rule: rule.Rule{Evict: cluster.String()}, Default: true})
	for _, replicas := range ReplicasByGroup(nodes) {
		evicted := make([]uint64, len(all)) // all replicas evict the same keys, but some started later
		for n, replica := range replicas {
			for _, s := range replica.Rules.All() {
				i, known := slices.BinarySearchFunc(rules, s.Prefix, rulematch.ComparePrefix)
				if s.Default || !known {
					i = len(rules)
				}
				if n == 0 {
					all[i].Keys += s.Keys
					all[i].Bytes += s.Bytes
					all[i].Saved += s.Saved
				}
				all[i].Hits += s.Hits
				all[i].Misses += s.Misses
				evicted[i] = max(evicted[i], s.Evicted)
			}
		}
		for i, n := range evicted {
			all[i].Evicted += n
		}
	}
	slices.SortStableFunc(all[:len(rules)], func(a, b rule.Status) int { return highDatabaseOf(a.Prefix) - highDatabaseOf(b.Prefix) })
	return all
}

// highDatabaseOf returns 0 for a prefix in a low database.
func highDatabaseOf(prefix string) int {
	if db, _ := database.Split([]byte(prefix)); db >= database.LowCount {
		return db
	}
	return 0
}

// ReplicasByGroup returns the replicas of each group. The first one has applied the most entries.
func ReplicasByGroup(nodes []NodeStatus) (groups [][]*ReplicaStatus) {
	places := map[uint64]int{}
	for _, node := range nodes {
		for i := range node.Replicas {
			r := &node.Replicas[i]
			switch at, known := places[r.Group]; {
			case !known:
				places[r.Group] = len(groups)
				groups = append(groups, []*ReplicaStatus{r})
			case r.Applied > groups[at][0].Applied:
				groups[at] = slices.Insert(groups[at], 0, r)
			default:
				groups[at] = append(groups[at], r)
			}
		}
	}
	return groups
}

// RuleReport is what a replica reports about rules.
type RuleReport struct {
	Rules []rule.Status `codec:"rules"` // with the policy that applies, and the group's share of the quota
	// Epoch is that of a cluster map whose settings and rules the replica has.
	Epoch uint64 `codec:"epoch,omitempty"`
	// Applying says that existing keys are still being assigned to changed rules. The counts are too low meanwhile.
	Applying bool `codec:"applying,omitempty"`
	// Loans has the borrowed part of each quota that has one, by prefix. Kept has the bytes of these prefixes that are never evicted.
	Loans map[string]int64 `codec:"loans,omitempty"`
	Kept  map[string]int64 `codec:"kept,omitempty"`
	// Dictionaries has the scopes whose new values get a dictionary. Learning has those for which a leader has its sample, and is about to
	// have one. A scope is the prefix of a rule, or else of a database.
	Dictionaries []string `codec:"dictionaries,omitempty" json:"-"`
	Learning     []string `codec:"learning,omitempty" json:"-"`
	// Forecast is a leader's part of "ringraft forecast", in an internal format.
	Forecast []byte `codec:"forecast,omitempty" json:"-"`
	// Recency says when a leader's records were last used, in an internal format. Only groups that lend each other memory need that.
	Recency []byte `codec:"recency,omitempty" json:"-"`
}

// All returns the rules. r may be nil.
func (r *RuleReport) All() []rule.Status {
	if r == nil {
		return nil
	}
	return r.Rules
}

// ApplyingRules reports whether a replica is still assigning existing keys to changed rules.
func ApplyingRules(nodes []NodeStatus) bool {
	return slices.ContainsFunc(ReplicasByGroup(nodes), func(of []*ReplicaStatus) bool { return of[0].Rules != nil && of[0].Rules.Applying })
}
