package placement

import "github.com/ringraft/ringraft/rule"

// Policy returns the setting maxmemory-policy.
func (s Settings) Policy() rule.Policy { return rule.Policy(s.Eviction) }
