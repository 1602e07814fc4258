package admin

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/internal/data/forecast"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/census"
)

func TestForecastOfAnIdleClusterHasNoFigure(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "rule", "set", "cache:", "--evict", "lru")
	got := strings.Join(strings.Fields(s.Run(t, "forecast").Out), " ")
	for _, row := range []string{"(all keys)", "cache:", "(no rule)"} {
		if want := row + " - - - - - too few samples"; !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
	var doc census.Forecast
	s.Run(t, "forecast", "-o", "json").Parse(t, &doc)
	if doc.Reason != forecast.TooFewSamples || len(doc.Points) != 0 || len(doc.Rules) != 2 {
		t.Errorf("%+v, want two rules and no figure", doc)
	}
}

func TestAdviceToAddMemoryHasAFigure(t *testing.T) {
	t.Parallel()
	counts := op.EncodeDetail([]forecast.Counts{{
		Default: true, Complete: true, Samples: 10_000, Reads: 10_000, Hits: 3300, Gain: [...]float64{-1000, 0, 2000, 4000}, Unsure: [...]float64{3: 1000},
		EvictedSamples: 100, Evicted: 100, EvictedAge: 100 * 180_000,
	}})
	for want, change := range map[string]func(*placement.Map, *clusterop.ReplicaStatus){
		"the hit rate is 33%: expect 53% with twice the memory, and at least 73% with four times; evicted keys were unused for 3 min": nil,

		"no forecast for more memory: too few samples":              func(_ *placement.Map, r *clusterop.ReplicaStatus) { r.Rules.Forecast = nil },
		"no forecast for more memory: no leader of group 1 answers": func(_ *placement.Map, r *clusterop.ReplicaStatus) { r.Role = "follower" },
	} {
		m := placement.Map{FeatureLevel: op.NewestFeatures, Groups: []placement.Group{{ID: 1}}}
		replica := clusterop.ReplicaStatus{Group: 1, Role: "leader", Bytes: 1 << 30, Limit: 1 << 30, Evicted: 1, EvictedPersistent: 1, Rules: &clusterop.RuleReport{Forecast: counts}}
		if change != nil {
			change(&m, &replica)
		}
		r := report{Nodes: []clusterop.NodeStatus{{Node: "n1", Replicas: []clusterop.ReplicaStatus{replica}}}}
		r.diagnose(m)
		for _, got := range []string{r.text(), strings.Join(newMemoryStatus(m, r.Nodes).Notes, "\n")} {
			if !strings.Contains(got, want) {
				t.Errorf("%q lacks %q", got, want)
			}
		}
	}
}
