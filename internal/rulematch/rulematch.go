// Package rulematch finds the rule of a key.
package rulematch

import (
	"slices"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

// None is the result for a key without a rule.
const None = -1

// Matcher is a radix tree of prefixes. It never changes, so goroutines may share it.
type Matcher struct{ root node }

type node struct {
	prefix   string
	rule     int    // of the keys with this prefix that no child has
	labels   []byte // the byte of each child after the prefix
	children []node
}

// New returns a matcher for rules that ascend by prefix.
func New(rules []rule.Rule) *Matcher {
	var prefixes []string
	numbers := map[string]int{}
	for i, r := range rules {
		prefixes, numbers[r.Prefix] = append(prefixes, r.Prefix), i
	}
	for db := 1; db < database.Count && len(rules) > 0; db++ { // rules of database 0 end here
		prefix := string(database.Prefix(db))
		if _, ruled := numbers[prefix]; !ruled {
			prefixes, numbers[prefix] = append(prefixes, prefix), None
		}
	}
	slices.Sort(prefixes)
	return &Matcher{build("", None, prefixes, numbers)}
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
	n := &m.root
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

// PolicyOf returns the policy of one key, without a Matcher. It looks at all rules, which must ascend by prefix.
func PolicyOf(key []byte, rules []rule.Rule, cluster rule.Policy) rule.Policy {
	db, _ := database.Split(key)
	shortest := len(database.Prefix(db)) // shorter prefixes belong to database 0
	for _, r := range slices.Backward(rules) {
		n := len(r.Prefix)
		if n >= shortest && n <= len(key) && string(key[:n]) == r.Prefix {
			return r.Policy(cluster)
		}
	}
	return cluster
}
