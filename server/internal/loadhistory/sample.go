package loadhistory

import (
	"cmp"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/usage"
)

// Sample is the load during one step. Rates are per second.
type Sample struct {
	Time     int64              `json:"time"`             // the end of the step, in ms since the Unix epoch
	Requests map[string]float32 `json:"requests"`         // by node, without those that are down
	Median   float32            `json:"p50_us,omitempty"` // 0: no request was measured
	P99      float32            `json:"p99_us,omitempty"`
	Hits     float32            `json:"hits"`
	Misses   float32            `json:"misses"`
	Evicted  float32            `json:"evicted"`
	Expired  float32            `json:"expired"`
	Keys     int64              `json:"keys"`
	Bytes    int64              `json:"bytes"`
	Capacity int64              `json:"capacity"`
}

// reading has the counters of all nodes that answered at one time.
type reading struct {
	at     time.Time
	nodes  map[string]nodeCounters
	groups map[uint64]map[string]replicaCounters // by group and node
}

type nodeCounters struct {
	requests  int64
	durations usage.Histogram
}

type replicaCounters struct {
	applied, hits, misses, evicted, expired uint64
	keys, bytes                             int64
}

func newReading(at time.Time, nodes []clusterop.NodeStatus) reading {
	r := reading{at, map[string]nodeCounters{}, map[uint64]map[string]replicaCounters{}}
	for _, node := range nodes {
		if node.State == "down" {
			continue
		}
		r.nodes[node.Node] = nodeCounters{node.Answered, node.Durations}
		for _, s := range node.Replicas {
			if s.Cold || s.Waking { // when it has woken, it counts old removals again
				continue
			}
			c := replicaCounters{applied: s.Applied, evicted: s.Evicted, expired: s.Expired, keys: s.Keys, bytes: s.Bytes}
			for _, rule := range s.Rules.All() {
				c.hits, c.misses = c.hits+rule.Hits, c.misses+rule.Misses
			}
			if r.groups[s.Group] == nil {
				r.groups[s.Group] = map[string]replicaCounters{}
			}
			r.groups[s.Group][node.Node] = c
		}
	}
	return r
}

// since compares each counter with its own earlier value. So a node that returns or restarts causes no spike.
func (r reading) since(before reading) Sample {
	s := Sample{Time: r.at.UnixMilli(), Requests: map[string]float32{}}
	seconds := float32(r.at.Sub(before.at).Seconds())
	var durations usage.Histogram
	for id, now := range r.nodes {
		if old, known := before.nodes[id]; known {
			s.Requests[id] = growth(old.requests, now.requests) / seconds
			durations.AddGrowth(old.durations, now.durations)
		}
	}
	s.Median, s.P99 = float32(durations.Quantile(0.5)), float32(durations.Quantile(0.99))
	for id, replicas := range r.groups {
		s.addGroup(before.groups[id], replicas, seconds)
	}
	return s
}

// addGroup adds the reads of all replicas, and the removals of one. That is the one that was furthest ahead, since the others repeat them.
func (s *Sample) addGroup(before, replicas map[string]replicaCounters, seconds float32) {
	var newest, from, to replicaCounters
	for node, now := range replicas {
		if now.applied >= newest.applied {
			newest = now
		}
		old, known := before[node]
		if !known {
			continue
		}
		s.Hits += growth(old.hits, now.hits) / seconds
		s.Misses += growth(old.misses, now.misses) / seconds
		if cmp.Or(cmp.Compare(old.applied, from.applied), cmp.Compare(now.applied, to.applied)) >= 0 {
			from, to = old, now
		}
	}
	s.Evicted += growth(from.evicted, to.evicted) / seconds
	s.Expired += growth(from.expired, to.expired) / seconds
	s.Keys += newest.keys
	s.Bytes += newest.bytes
}

func growth[N int64 | uint64](before, now N) float32 { return float32(now - min(before, now)) }
