package loadhistory

import (
	"math"
	"reflect"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/usage"
	"github.com/ringraft/ringraft/rule"
)

// node returns a status in which all counters are n.
func node(id string, n uint64) clusterop.NodeStatus {
	rules := &clusterop.RuleReport{Rules: []rule.Status{{Usage: rule.Usage{Hits: n, Misses: n}}}}
	return clusterop.NodeStatus{Node: id, Answered: int64(n), Replicas: []clusterop.ReplicaStatus{{Group: 1, Applied: n, Keys: int64(n), Evicted: n, Rules: rules}}}
}

func sampleOf(before, now []clusterop.NodeStatus) Sample {
	var h History
	h.Record(time.Unix(1, 0), 0, before)
	h.Record(time.Unix(3, 0), 0, now)
	return h.After(0)[0]
}

func TestRatesFollowTheCountersOfEachNode(t *testing.T) {
	down := clusterop.NodeStatus{Node: "b", State: "down"}
	for name, c := range map[string]struct {
		before, now clusterop.NodeStatus
		requests    map[string]float32
		reads       float32
	}{
		"is well":    {node("b", 100), node("b", 120), map[string]float32{"a": 10, "b": 10}, 20},
		"dies":       {node("b", 100), down, map[string]float32{"a": 10}, 10},
		"returns":    {down, node("b", 120), map[string]float32{"a": 10}, 10},
		"restarts":   {node("b", 100), node("b", 2), map[string]float32{"a": 10, "b": 0}, 10},
		"catches up": {node("b", 20), node("b", 120), map[string]float32{"a": 10, "b": 50}, 60},
	} {
		got := sampleOf([]clusterop.NodeStatus{node("a", 100), c.before}, []clusterop.NodeStatus{node("a", 120), c.now})
		want := Sample{Time: 3000, Requests: c.requests, Hits: c.reads, Misses: c.reads, Evicted: 10, Keys: 120}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("b %s: %+v; want %+v", name, got, want)
		}
	}
}

func TestLatencyIsThatOfTheStepAndNotRounded(t *testing.T) {
	var counts usage.Counts
	var before, now usage.Histogram
	for range 1000 {
		counts.Add(time.Second)
	}
	counts.AddTo(&before)
	for us := range 3000 {
		counts.Add(time.Duration(us) * time.Microsecond)
	}
	counts.AddTo(&now)
	s := sampleOf([]clusterop.NodeStatus{{Durations: before}}, []clusterop.NodeStatus{{Durations: now}})
	if s.Median != 1500 || math.Abs(float64(s.P99)-2970) > 100 {
		t.Errorf("median %v µs, p99 %v µs; want 1500 and about 2970", s.Median, s.P99)
	}
}

func TestHistoryKeepsOneHourInOrder(t *testing.T) {
	var h History
	now := time.Unix(1, 0)
	for range 2 * maxSamples {
		now = now.Add(Step)
		h.Record(now, 0, nil)
	}
	if all := h.After(0); len(all) != maxSamples || all[0].Time != now.Add(Step-time.Hour).UnixMilli() {
		t.Errorf("%d samples from %d on; want the last hour", len(all), all[0].Time)
	}
	earlier := now.Add(-2 * Step)
	if got := h.After(earlier.UnixMilli()); len(got) != 2 {
		t.Errorf("%d samples in two steps", len(got))
	}
	h.Record(earlier, 0, nil)
	if got := h.After(earlier.UnixMilli()); len(got) != 0 {
		t.Errorf("%d samples are in the future after the clock was set back", len(got))
	}
}

func TestALargeClusterIsSampledRarelyUnlessSomebodyLooks(t *testing.T) {
	var h History
	h.Record(time.Now(), 0, nil)
	wantSamples := func(nodes, steps, want int) {
		t.Helper()
		got := 0
		for range steps {
			due := h.Advance(nodes)
			if due {
				got++
			}
		}
		if got != want {
			t.Errorf("%d nodes: %d samples in %d steps, want %d", nodes, got, steps, want)
		}
	}
	wantSamples(5, 100, 100)
	wantSamples(50, 100, 10)
	h.After(0)
	wantSamples(50, watchedSteps, watchedSteps)
	wantSamples(50, 100, 10)
}
