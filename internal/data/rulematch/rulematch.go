// Package rulematch finds the rule of a key.
package rulematch

import (
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

// None is the result for a key without a rule.
const None = -1

// Matcher has a radix tree of prefixes for each database with rules. It never changes, so goroutines may share it.
type Matcher struct {
	roots []*node // by database
}

type node struct {
	prefix   string
	rule     int    // of the keys with this prefix that no child has
	labels   []byte // the byte of each child after the prefix
	children []node
}

// New returns a matcher for rules that ascend by prefix.
func New(rules []rule.Rule) *Matcher {
	prefixes := map[int][]string{}
	numbers := map[string]int{}
	end := 0
	for i, r := range rules {
		db, _ := database.Split([]byte(r.Prefix))
		prefixes[db] = append(prefixes[db], r.Prefix)
		numbers[r.Prefix] = i
		end = max(end, db+1)
	}
	m := &Matcher{roots: make([]*node, end)}
	for db := range m.roots {
		if len(prefixes[db]) > 0 {
			m.roots[db] = new(build(string(database.Prefix(db)), None, prefixes[db], numbers))
		}
	}
	return m
}

// build returns the node for sorted prefixes that all begin with common.
func build(common string, inherited int, prefixes []string, numbers map[string]int) node {
	n, at := node{prefix: common, rule: inherited}, len(common)
	if len(prefixes) > 0 && prefixes[0] == common {
		n.rule, prefixes = numbers[common], prefixes[1:]
	}
	for len(prefixes) > 0 {
		first, count, shared := prefixes[0], 1, at
		for count < len(prefixes) && prefixes[count][at] == first[at] {
			count++
		}
		for shared < len(first) && first[shared] == prefixes[count-1][shared] {
			shared++
		}
		n.labels = append(n.labels, first[at])
		n.children = append(n.children, build(first[:shared], n.rule, prefixes[:count], numbers))
		prefixes = prefixes[count:]
	}
	return n
}

// Match returns the index of the rule with the longest prefix of key, or None.
func (m *Matcher) Match(key []byte) int {
	db, _ := database.Split(key)
	if db >= len(m.roots) || m.roots[db] == nil {
		return None
	}
	n := m.roots[db]
	for len(key) > len(n.prefix) {
		i := slices.Index(n.labels, key[len(n.prefix)])
		if i < 0 {
			break
		}
		child := &n.children[i]
		if len(key) < len(child.prefix) || string(key[:len(child.prefix)]) != child.prefix {
			break
		}
		n = child
	}
	return n.rule
}

// Find is [Matcher.Match] by binary searches, for a caller that has no Matcher. The rules must ascend by prefix.
func Find(key []byte, rules []rule.Rule) int {
	shortest := 0 // shorter prefixes belong to database 0
	if db, name := database.Split(key); db != 0 {
		shortest = len(key) - len(name)
	}
	for {
		i := sort.Search(len(rules), func(i int) bool { return rules[i].Prefix > string(key) }) - 1
		if i < 0 {
			return None
		}
		prefix := rules[i].Prefix
		shared := 0
		for shared < min(len(key), len(prefix)) && key[shared] == prefix[shared] {
			shared++
		}
		switch {
		case shared < shortest:
			return None
		case shared == len(prefix):
			return i
		}
		key = key[:shared] // a longer prefix of the key would come behind rule i
	}
}

// PolicyOf returns the policy of one key. The rules must ascend by prefix.
func PolicyOf(key []byte, rules []rule.Rule, cluster rule.Policy) rule.Policy {
	i := Find(key, rules)
	if i == None {
		return cluster
	}
	return rules[i].Policy(cluster)
}

// OverQuota returns the message for a write that a quota refuses. Sessions store it, so its words must not change.
func OverQuota(prefix string, policy rule.Policy, growth, kept, share int64) string {
	name := database.Quote(prefix)
	if db, _ := database.Split([]byte(prefix)); db < database.LowCount {
		name = "the prefix " + name
	}
	return fmt.Sprintf(
		"%s is at its quota: %d more bytes do not fit beside the %d that %s keeps, and this group's share is %d; delete keys, or raise it with ringraft rule set",
		name, growth, kept, policy, share)
}

// NeverEvicts says which keys a policy keeps. Sessions store the errors that have this text, so it must not change.
func NeverEvicts(policy rule.Policy) string {
	kept := "any key"
	switch policy.WithLFU(false) {
	case rule.StringsLRU:
		kept = "hashes, lists, sets, sorted sets, streams, locks or protected keys"
	case rule.AllKeysLRU:
		kept = "locks or protected keys"
	case rule.VolatileLRU, rule.VolatileTTL:
		kept = "keys without a TTL, locks or protected keys"
	}
	return fmt.Sprintf("%s never evicts %s", policy, kept)
}

// QuotaPolicy is the end of the text of [OverQuota]. A group adds it only with the switch LenientLocks.
func QuotaPolicy(policy rule.Policy) string { return "; its policy " + NeverEvicts(policy) }

// ComparePrefix orders rules by their prefixes, for a binary search.
func ComparePrefix(r rule.Rule, prefix string) int { return strings.Compare(r.Prefix, prefix) }

// DividesQuota reports whether a rule has a quota that groups divide among them. A prefix with a hash tag has all its keys in one group.
func DividesQuota(r rule.Rule) bool {
	_, rest, _ := strings.Cut(r.Prefix, "{")
	tagged := strings.IndexByte(rest, '}') > 0
	return r.MaxBytes != 0 && !tagged
}
