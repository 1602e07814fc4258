package compresspolicy

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
)

func TestEachRuleAndDatabaseIsAScope(t *testing.T) {
	t.Parallel()
	rules := []rule.Rule{{Prefix: "@db2:a:", Compress: true}, {Prefix: "a:", Compress: true}, {Prefix: "a:b:"}}
	for _, c := range []struct {
		key, scope string
		byRule     bool
	}{
		{"a:1", "a:", true}, {"a:b:1", "a:b:", false}, {"b", "", false}, {"@db1:a:1", "@db1:", false}, {"@db2:a:1", "@db2:a:", true},
	} {
		for _, all := range []bool{false, true} {
			m := &placement.Map{FeatureLevel: compat.Newest, Rules: rules}
			m.Settings.Compress = all
			p := New(m)
			scope, compresses := p.ScopeOf([]byte(c.key))
			if string(scope) != c.scope || compresses != (all || c.byRule) || p.Has(c.scope) != compresses || p.Has(c.key) {
				t.Errorf("%q with compress %t: scope %q, compressed: %t", c.key, all, scope, compresses)
			}
		}
	}
}
