package delivery

import (
	"slices"

	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
)

// mapRules finds the rules of one cluster map.
type mapRules struct {
	source  *placement.Map
	matcher *rulematch.Matcher
}

// Covers reports whether a blocking pop of these keys comes back if its reply is lost. A rule can turn that off.
func (t *Tracker) Covers(keys ...[]byte) bool {
	return !slices.ContainsFunc(keys, func(key []byte) bool { return t.ruleOf(key).NoRedelivery })
}

// CoversAllPops reports whether the same holds for the pops of a key that do not block. It does until the cluster is upgraded to a level at
// which a rule can ask for it.
func (t *Tracker) CoversAllPops(key []byte) bool {
	if compat.At(t.cluster.Map().FeatureLevel).SafeDefaults {
		return t.ruleOf(key).Redelivery
	}
	covers := t.Covers(key)
	if covers && t.Polled != nil {
		t.Polled()
	}
	return covers
}

// ruleOf returns the zero Rule for a key without one.
func (t *Tracker) ruleOf(key []byte) rule.Rule {
	m := t.cluster.Map()
	rules := t.rules.Load()
	if rules == nil || rules.source != m {
		rules = &mapRules{source: m, matcher: rulematch.New(m.Rules)}
		t.rules.Store(rules)
	}
	i := rules.matcher.Match(key)
	if i == rulematch.None {
		return rule.Rule{}
	}
	return m.Rules[i]
}
