package rule

import (
	"fmt"
	"slices"
	"strings"
)

// Policy says which keys may be evicted, and in which order. The numbers are stored in logs and snapshots.
type Policy uint8

// The policies. The LFU ones use S3-FIFO.
const (
	StringsLRU Policy = iota // evicts strings, and keeps collections
	StringsLFU
	AllKeysLRU
	AllKeysLFU
	VolatileLRU // evicts keys with a time to live
	VolatileLFU
	VolatileTTL // evicts the key that expires first
	NoEviction
)

// PolicyNames returns the names of all policies, in the order of their numbers. The first two must start with "volatile-": Symfony
// checks that, to know that its sets of tags are not evicted.
func PolicyNames() []string {
	return []string{"volatile-allstrings-lru", "volatile-allstrings-lfu", "allkeys-lru", "allkeys-lfu", "volatile-lru", "volatile-lfu", "volatile-ttl", "noeviction"}
}

// ParsePolicy takes one of [PolicyNames] in any letter case, or a short name: lru, lfu, ttl or never. The random policies of Redis
// promise no order, so they mean LRU.
func ParsePolicy(name string) (Policy, error) {
	switch lower := strings.ToLower(name); lower {
	case "lru", "allkeys-random":
		return AllKeysLRU, nil
	case "lfu":
		return AllKeysLFU, nil
	case "volatile-random":
		return VolatileLRU, nil
	case "ttl":
		return VolatileTTL, nil
	case "never":
		return NoEviction, nil
	default:
		if i := slices.Index(PolicyNames(), lower); i >= 0 {
			return Policy(i), nil
		}
	}
	return 0, fmt.Errorf("%.40q is not a policy; use one of %s", name, strings.Join(PolicyNames(), ", "))
}

func (p Policy) String() string {
	if p > NoEviction {
		return fmt.Sprintf("policy %d", uint8(p))
	}
	return PolicyNames()[p]
}

// Evicts reports whether the policy covers such a key.
func (p Policy) Evicts(collection, expires bool) bool {
	switch p {
	case StringsLRU, StringsLFU:
		return !collection
	case AllKeysLRU, AllKeysLFU:
		return true
	case VolatileLRU, VolatileLFU, VolatileTTL:
		return expires
	default:
		return false
	}
}

// LFU reports whether the policy uses S3-FIFO.
func (p Policy) LFU() bool { return p == StringsLFU || p == AllKeysLFU || p == VolatileLFU }

// WithLFU returns the LFU or LRU policy for the same keys. VolatileTTL and NoEviction stay as they are.
func (p Policy) WithLFU(lfu bool) Policy {
	switch {
	case p >= VolatileTTL || p.LFU() == lfu:
		return p
	case lfu:
		return p + 1
	default:
		return p - 1
	}
}
