package server

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/data/forecast"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement/census"
	"github.com/ringraft/ringraft/rule"
)

// The metrics of the forecast. Ratios cannot be added up, so the leader of the meta group reports them for the whole cluster.

var (
	forecastSamples = gauge("forecast_samples", "Recent reads on which the forecast rests. One node reports it. The rule `(all)` is the whole cluster.", "rule")
	forecastHits    = gauge("forecast_hit_ratio", "The expected hit rate with 0.5, 1, 2 or 4 times the memory. It is absent while it is unknown, or only a bound.", "rule", "memory")
	evictedAge      = gauge("evicted_age_seconds", "The mean time from the last use of a key to its eviction. It is absent in the same cases.", "rule")

	forecastMetrics = []metric{forecastSamples, forecastHits, evictedAge}
)

const (
	// forecastPatience is how long a scrape waits for the other nodes, and how long later scrapes reuse their answers.
	forecastPatience = time.Second
	allRulesLabel    = "(all)"
)

// lastForecast keeps frequent scrapes from loading the other nodes. The zero value is ready.
type lastForecast struct {
	mu    sync.Mutex
	at    time.Time
	value census.Forecast
}

func (l *lastForecast) get(n *Node) census.Forecast {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.at) < forecastPatience {
		return l.value
	}
	ctx, cancel := context.WithTimeout(n.ctx, forecastPatience)
	defer cancel()
	var nodes []clusterop.NodeStatus
	_ = n.ask(ctx, clusterop.Status{All: true}, &nodes) // without answers, the forecast has no figures
	l.value = census.NewForecast(n.shard.Map(), nodes)
	l.at = time.Now()
	return l.value
}

func leadsMetaGroup(status clusterop.NodeStatus) bool {
	return slices.ContainsFunc(status.Replicas, func(r clusterop.ReplicaStatus) bool { return r.Group == 0 && r.Role == "leader" })
}

func (s scrape) forecast(f census.Forecast) {
	curves := map[string]forecast.Curve{} // a prefix can equal another label, and a repeated series would fail the scrape
	for _, r := range f.Rules {
		curves[ruleLabel(rule.Status{Rule: rule.Rule{Prefix: r.Prefix}, Default: r.Default})] = r.Curve
	}
	curves[allRulesLabel] = f.Curve
	for label, c := range curves {
		s.tell(forecastSamples, float64(c.Samples), label)
		for _, p := range c.Points {
			if p.Bound == "" {
				s.tell(forecastHits, p.HitRate, label, strconv.FormatFloat(p.Memory, 'g', -1, 64))
			}
		}
		if c.EvictedAge != nil && c.EvictedAge.Bound == "" {
			s.tell(evictedAge, float64(c.EvictedAge.Millis)/1000, label)
		}
	}
}
