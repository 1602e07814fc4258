package rulematch

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

func TestLongestPrefixInTheDatabaseWins(t *testing.T) {
	part := rapid.SampledFrom([]string{"a", "b", "ab", "\xff", "@", "@db1", ":", "@db1:", "@db12:", "@db16:", "\x00", string(database.Prefix(16)), string(database.Prefix(160))})
	text := rapid.Map(rapid.SliceOfN(part, 0, 4), func(parts []string) string { return strings.Join(parts, "") })
	rapid.Check(t, func(t *rapid.T) {
		var rules []rule.Rule
		for _, prefix := range slices.Sorted(slices.Values(rapid.SliceOfDistinct(text, rapid.ID).Draw(t, "prefixes"))) {
			rules = append(rules, rule.Rule{Prefix: prefix, Evict: rule.Policy(len(rules) % 7).String()})
		}
		m := New(rules)
		for _, key := range rapid.SliceOfN(text, 30, 30).Draw(t, "keys") {
			want := None
			db, _ := database.Split([]byte(key))
			for i, r := range rules {
				if of, _ := database.Split([]byte(r.Prefix)); of == db && strings.HasPrefix(key, r.Prefix) {
					want = i
				}
			}
			policy := rule.NoEviction
			if want != None {
				policy = rules[want].Policy(policy)
			}
			if got := PolicyOf([]byte(key), rules, rule.NoEviction); got != policy {
				t.Fatalf("PolicyOf(%q) = %v, want %v", key, got, policy)
			}
			if got := m.Match([]byte(key)); got != want {
				t.Fatalf("Match(%q) = %d, want %d", key, got, want)
			}
		}
	})
}
