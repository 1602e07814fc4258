package placement_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
)

func TestBadRulesChangeNothing(t *testing.T) {
	old, err := placement.New("c", []placement.Node{{ID: "n1", Incarnation: "i", Native: "h:1", Peer: "h:2"}}, 4, 1, placement.Settings{})
	if err != nil {
		t.Fatal(err)
	}
	old.FeatureLevel = 41
	m, _ := old.WithFeatures(42)
	full := m
	for i := range rule.MaxRules + 1 { // the last one replaces the first
		if full, err = full.WithRule(rule.Rule{Prefix: fmt.Sprint(i % rule.MaxRules), NoFlush: i > 0}); err != nil {
			t.Fatal(err)
		}
	}
	for want, c := range map[string]struct {
		placement.Map
		rule rule.Rule
	}{
		"cluster upgrade":                  {old, rule.Rule{}},
		"256 rules":                        {full, rule.Rule{}},
		`"fifo" is not a policy`:           {m, rule.Rule{Evict: "fifo"}},
		"above the cluster's memory, 1GiB": {m, rule.Rule{MaxBytes: 1<<30 + 1}},
		"at least 1MiB":                    {m, rule.Rule{MaxBytes: -1}},
		"257 bytes":                        {m, rule.Rule{Prefix: strings.Repeat("p", 257)}},
	} {
		if got, err := c.WithRule(c.rule); err == nil || !strings.Contains(err.Error(), want) || got.Epoch != c.Epoch || len(got.Rules) != len(c.Rules) {
			t.Errorf("got %v and epoch %d, want %q and epoch %d", err, got.Epoch, want, c.Epoch)
		}
	}
}

func TestEvictionIsAPartOfThePolicy(t *testing.T) {
	var s placement.Settings
	for _, step := range [][3]string{
		{"eviction", "s3-fifo", "volatile-allstrings-lfu"}, {"maxmemory-policy", "Volatile-LRU", "volatile-lru"}, {"eviction", "s3-fifo", "volatile-lfu"},
		{"maxmemory-policy", "noeviction", "noeviction"}, {"eviction", "s3-fifo", "noeviction"},
		{"maxmemory-policy", "allkeys-lfu", "allkeys-lfu"}, {"eviction", "lru", "allkeys-lru"},
	} {
		var err error
		if s, err = s.Set(step[0], step[1]); err != nil || s.Policy().String() != step[2] {
			t.Errorf("%q: got %s, %v", step, s.Policy(), err)
		}
	}
}
