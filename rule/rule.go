// Package rule describes eviction policies, and rules that give a key prefix its own policy, a quota, or protection from FLUSHALL.
//
// A key has at most one rule: the one with the longest prefix in the key's database. Rules inherit nothing from each other. See
// docs/reference/eviction.md.
//
// Invariant: this package imports no other package of Ringraft, and the codec tags of [Rule] are stored in the cluster map.
package rule

import (
	"errors"
	"fmt"
)

// The limits of rules.
const (
	MaxRules  = 256     // beside one for each whole database
	MaxPrefix = 256     // bytes
	MinQuota  = 1 << 20 // bytes
	MaxQuota  = 1 << 50
)

// Rule applies to the keys that start with Prefix.
type Rule struct {
	// Prefix starts with @db1: to @db15: for these databases of Redis clients. The empty prefix is all of database 0.
	// docs/reference/redis-commands.md has the prefixes of higher databases.
	Prefix string `codec:"prefix"`
	// Evict is a name that [ParsePolicy] takes. "" is the cluster's maxmemory-policy.
	Evict string `codec:"evict,omitempty"`
	// MaxBytes is the quota in logical bytes. 0 is none.
	MaxBytes int64 `codec:"max_bytes,omitempty"`
	// NoFlush keys survive FLUSHALL and FLUSHDB.
	NoFlush bool `codec:"no_flush,omitempty"`
	// NoRedelivery elements never return after a Redis client has popped them, not even from a blocking pop whose reply is lost.
	NoRedelivery bool `codec:"no_redelivery,omitempty"`
	// Redelivery lets the elements of pops that do not block return too. It needs feature level 61.
	Redelivery bool `codec:"redelivery,omitempty"`
	// Compress stores the strings that are written from now on in compressed form. The cluster's setting compress does so for all keys.
	Compress bool `codec:"compress,omitempty"`
}

// Policy returns the policy of a valid rule in a cluster with the given one.
func (r Rule) Policy(cluster Policy) Policy {
	if r.Evict == "" {
		return cluster
	}
	p, _ := ParsePolicy(r.Evict)
	return p
}

// Check returns why the rule is not valid, or nil.
func (r Rule) Check() error {
	switch {
	case len(r.Prefix) > MaxPrefix:
		return fmt.Errorf("the prefix has %d bytes; the limit is %d", len(r.Prefix), MaxPrefix)
	case r.MaxBytes != 0 && r.MaxBytes < MinQuota:
		return fmt.Errorf("the quota is %d bytes; it must be at least 1MiB, or 0 for none", r.MaxBytes)
	case r.MaxBytes > MaxQuota:
		return fmt.Errorf("the quota is %d bytes; the limit is 1PiB", r.MaxBytes)
	case r.Redelivery && r.NoRedelivery:
		return errors.New("it has both redelivery and no redelivery")
	case r.Evict == "":
		return nil
	}
	_, err := ParsePolicy(r.Evict)
	return err
}

// Usage counts the keys of one rule.
type Usage struct {
	Keys  int64 `codec:"keys,omitempty" json:"keys"`
	Bytes int64 `codec:"bytes,omitempty" json:"bytes"` // logical, with all elements of collections
	// Saved is how many more Bytes the keys would have without compression.
	Saved int64 `codec:"saved,omitempty" json:"saved"`
	// Each replica counts the rest from its start, or from the creation of the rule.
	Hits    uint64 `codec:"hits,omitempty" json:"hits"`
	Misses  uint64 `codec:"misses,omitempty" json:"misses"`
	Evicted uint64 `codec:"evicted,omitempty" json:"evicted"`
}

// Ratio returns the plain bytes of the keys divided by their stored bytes. It is 1 without keys.
func (u Usage) Ratio() float64 {
	if u.Bytes <= 0 {
		return 1
	}
	return float64(u.Bytes+u.Saved) / float64(u.Bytes)
}

// Status is a rule with its usage.
type Status struct {
	Rule
	Usage
	// Default marks the keys without a rule.
	Default bool `codec:"default,omitempty"`
}
