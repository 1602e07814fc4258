package placement

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

func TestEachDatabaseCanHaveARuleBesideThoseOfPrefixes(t *testing.T) {
	for level, want := range map[uint64]int{op.Tenants - 1: rule.MaxRules, op.Tenants: rule.MaxRules + database.Count} {
		m := Map{FeatureLevel: level}
		for i := range rule.MaxRules + 1 {
			m, _ = m.WithRule(rule.Rule{Prefix: fmt.Sprint("p", i)})
		}
		for db := range database.Count {
			m, _ = m.WithRule(rule.Rule{Prefix: string(database.Prefix(db))})
		}
		inGroup, _, err := op.NewGroupRules(m.Rules, Slots).Decode()
		if len(inGroup) != want {
			t.Errorf("level %d: %d rules, %v; want %d", level, len(inGroup), err, want)
		}
	}
}
