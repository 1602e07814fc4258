package placement

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/rule"
)

// Policy returns the setting maxmemory-policy.
func (s Settings) Policy() rule.Policy {
	return rule.Policy(s.MaxMemoryPolicy).WithLFU(s.Eviction == 1)
}

// PolicyChosen reports whether somebody has set maxmemory-policy.
func (s Settings) PolicyChosen() bool {
	return s.MaxMemoryPolicy != 0 && !s.PolicyByDefault || s.DefaultPolicyChosen
}

// EvictsUnasked reports whether the cluster still has the default of release 1.5, which evicts strings, and nobody has confirmed that.
func (s Settings) EvictsUnasked() bool { return !s.PolicyChosen() && !s.PolicyByDefault }

// policySetting is the name of that setting. It includes the older setting eviction.
const policySetting = "maxmemory-policy"

func (s Settings) withPolicy(name string) (Settings, error) {
	p, err := rule.ParsePolicy(name)
	if err != nil {
		return s, refuse(policySetting, "%v", err)
	}
	s.PolicyByDefault = false
	if s.MaxMemoryPolicy, s.Eviction = int64(p.WithLFU(false)), 0; p.LFU() {
		s.Eviction = 1
	}
	return s, nil
}

// WithRule returns the map with a new or changed rule. It refuses a quota above the cluster's capacity.
func (m Map) WithRule(r rule.Rule) (Map, error) {
	if err := r.Check(); err != nil {
		return m, refuse("rule", "%v", err)
	}
	if r.Evict != "" {
		r.Evict = r.Policy(0).String()
	}
	old, _ := m.Rule(r.Prefix)
	if r.MaxBytes > m.Capacity() && r.MaxBytes != old.MaxBytes {
		return m, refuse("rule", "the quota of %s is above the cluster's memory, %s", FormatSize(r.MaxBytes), FormatSize(m.Capacity()>>20<<20))
	}
	rules := m.WithoutRule(r.Prefix).Rules
	i, _ := slices.BinarySearchFunc(rules, r.Prefix, rulematch.ComparePrefix)
	next := m.withRules(slices.Insert(slices.Clone(rules), i, r))
	if err := next.checkRules(); err != nil {
		return m, err
	}
	return next, nil
}

// WithoutRule returns the map without the rule for a prefix.
func (m Map) WithoutRule(prefix string) Map {
	return m.withRules(slices.DeleteFunc(slices.Clone(m.Rules), func(r rule.Rule) bool { return r.Prefix == prefix }))
}

func (m Map) withRules(rules []rule.Rule) Map {
	if !slices.Equal(rules, m.Rules) {
		m.Rules = rules
		m = m.withoutStaleShares()
		m.Epoch++
	}
	return m
}

// Rule returns the rule with exactly this prefix.
func (m Map) Rule(prefix string) (rule.Rule, bool) {
	if i, found := slices.BinarySearchFunc(m.Rules, prefix, rulematch.ComparePrefix); found {
		return m.Rules[i], true
	}
	return rule.Rule{}, false
}

func (m Map) checkRules() error {
	if len(m.Rules) > 0 && !compat.At(m.FeatureLevel).MemoryRules {
		return needsLevel("rule", op.MemoryRules)
	}
	if len(m.Rules) > rule.MaxRules && !compat.At(m.FeatureLevel).Tenants {
		return refuse("rule", "a cluster can have %d rules; remove one first", rule.MaxRules)
	}
	if err := rulematch.CheckAll(m.Rules); err != nil {
		return refuse("rule", "%v", err)
	}
	return nil
}

func ruleEvents(before, after Map) (events []Event) {
	for _, r := range before.Rules {
		if _, stays := after.Rule(r.Prefix); !stays {
			events = append(events, Event{Kind: RuleRemoved, Setting: r.Prefix})
		}
	}
	for _, r := range after.Rules {
		if old, known := before.Rule(r.Prefix); !known || old != r {
			events = append(events, Event{Kind: RuleSet, Setting: r.Prefix, Value: FormatRule(r)})
		}
	}
	return events
}

// FormatRule describes a rule without its prefix.
func FormatRule(r rule.Rule) string {
	parts := []string{cmp.Or(r.Evict, "the cluster's policy")}
	if r.MaxBytes != 0 {
		parts = append(parts, "quota "+FormatSize(r.MaxBytes))
	}
	if r.NoFlush {
		parts = append(parts, "no flush")
	}
	if r.NoRedelivery {
		parts = append(parts, "no redelivery")
	}
	if r.Redelivery {
		parts = append(parts, "redelivery")
	}
	if r.Compress {
		parts = append(parts, "compress")
	}
	return strings.Join(parts, ", ")
}
