package loadgen

import (
	"math"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Result is what was measured. Latencies and gaps are in ms.
type Result struct {
	OpsPerS float64 `json:"ops_per_s"` // answered
	P50     float64 `json:"p50_ms"`
	P99     float64 `json:"p99_ms"`
	P999    float64 `json:"p999_ms"`
	Max     float64 `json:"max_ms"`
	// MaxGap is the longest time without an answer to any caller. MaxGroupGap is the longest time
	// without an answer from one group, for the worst group. They are equal if the store does not
	// tell groups apart.
	MaxGap      float64 `json:"max_gap_ms"`
	MaxGroupGap float64 `json:"max_group_gap_ms"`

	OK      int64 `json:"ok"`
	Errors  int64 `json:"errors"`  // requests that were refused, or read nothing
	Unknown int64 `json:"unknown"` // writes that may have happened
	Unsent  int64 `json:"unsent"`  // of an open loop: given up before they were sent

	// ErrorP99 is the p99 of the time from sending a batch until it ends with one of Errors.
	ErrorP99 float64 `json:"error_p99_ms,omitempty"`

	// EventsPerS is what all watchers together were told.
	EventsPerS float64 `json:"events_per_s,omitempty"`

	Seconds float64     `json:"seconds"` // that the measurement took
	Load    Description `json:"load"`
	Series  []Point     `json:"series"`

	// FirstError is the error of the first request that failed.
	FirstError error `json:"-"`
}

// Description describes a load.
type Description struct {
	Started   time.Time `json:"started"`
	Target    string    `json:"target"` // cluster, wire or resp
	Reads     float64   `json:"reads"`  // share, 0 to 1
	Level     string    `json:"read_level,omitempty"`
	Rate      float64   `json:"rate,omitempty"`       // requests/s offered; 0: a closed loop
	MaxP99    float64   `json:"max_p99_ms,omitempty"` // the limit under which Rate is the highest that was found
	Clients   int       `json:"clients"`
	Pipeline  int       `json:"pipeline"`
	Keys      int       `json:"keys"`
	Zipf      float64   `json:"zipf"`       // exponent; 0: all keys alike
	ValueSize string    `json:"value_size"` // as ParseSizes takes it
	TTL       float64   `json:"ttl_s,omitempty"`
	Wait      int       `json:"wait,omitempty"`  // replicas that acknowledge a write, of a RESP server
	Locks     bool      `json:"locks,omitempty"` // a request takes a lock and gives it back
	Jobs      bool      `json:"jobs,omitempty"`  // a request pushes a job, and waits until a worker has claimed it
	Txns      bool      `json:"txns,omitempty"`  // a request sets two keys in a transaction
	Adds      string    `json:"adds,omitempty"`  // count: a request adds 1 to a counter; incr: in a write of its own
	Watchers  int       `json:"watchers,omitempty"`

	ClusterClient bool `json:"cluster_client,omitempty"` // RESP requests go to the master of their key
}

// Point is a part of the measurement. At is its end, in seconds from the start.
type Point struct {
	At      float64 `json:"at_s"`
	OpsPerS float64 `json:"ops_per_s"`
	P50     float64 `json:"p50_ms"`
	P99     float64 `json:"p99_ms"`
	Failed  int64   `json:"failed"` // requests without an answer
}

func newPoint(at, took time.Duration, c counts, latencies *hdrhistogram.Histogram) Point {
	return Point{
		At:      Rounded(at.Seconds()),
		OpsPerS: Rounded(float64(c.ok) / took.Seconds()),
		P50:     quantile(latencies, 50),
		P99:     quantile(latencies, 99),
		Failed:  c.errors + c.unknown,
	}
}

// result sums up a measurement that has ended.
func (m *meter) result() Result {
	r := Result{
		P50: quantile(m.all, 50), P99: quantile(m.all, 99), P999: quantile(m.all, 99.9), Max: quantile(m.all, 100),
		MaxGap:   milliseconds(m.silence.longest.Load()),
		ErrorP99: quantile(m.refusals.latencies, 99),
		OK:       m.counts.ok,
		Errors:   m.counts.errors,
		Unknown:  m.counts.unknown,
		Seconds:  Rounded(m.cutAt.Seconds()),
		Series:   m.series,
	}
	if err := m.failure.Load(); err != nil {
		r.FirstError = *err
	}
	if m.cutAt > 0 {
		r.OpsPerS = Rounded(float64(r.OK) / m.cutAt.Seconds())
	}
	r.MaxGroupGap = r.MaxGap
	for i := range m.groups {
		r.MaxGroupGap = max(r.MaxGroupGap, milliseconds(m.groups[i].longest.Load()))
	}
	return r
}

func quantile(h *hdrhistogram.Histogram, percent float64) float64 {
	return Rounded(float64(h.ValueAtQuantile(percent)) / 1000)
}

func milliseconds(ns int64) float64 { return Rounded(float64(ns) / float64(time.Millisecond)) }

// Rounded keeps three digits after the point.
func Rounded(x float64) float64 { return math.Round(x*1000) / 1000 }
