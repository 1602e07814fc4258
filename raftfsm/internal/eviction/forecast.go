package eviction

import "github.com/ringraft/ringraft/internal/data/forecast"

// ForecastRules describes the partitions to package forecast, which simulates their eviction.
func (p *Partitions) ForecastRules() []forecast.Rule {
	rules := make([]forecast.Rule, len(p.list))
	for i, x := range p.list {
		rules[i] = forecast.Rule{
			Memory:        forecast.Memory{Limit: x.Quota, Bytes: x.Bytes, Kept: x.Unevictable},
			Prefix:        x.prefix,
			Policy:        x.policy,
			VolatileFirst: x.volatileFirst,
			Volatile:      x.volatile,
			Hits:          uint64(x.Hits.Load()),
			Misses:        uint64(x.Misses.Load()),
		}
	}
	return rules
}
