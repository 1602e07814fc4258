package forecast

import (
	"math"
	"slices"

	"github.com/ringraft/ringraft/rule"
)

const (
	// Sizes is the number of simulated sizes.
	Sizes = 4
	// Current is the one with the real memory.
	Current = 1
)

// Factor returns the memory of a size as a multiple of the real one: 0.5, 1, 2 or 4.
func Factor(size int) float64 { return math.Ldexp(1, size-Current) }

// Counts are the results for one rule in one group. All numbers fade with time.
type Counts struct {
	Prefix  string      `codec:"prefix,omitempty"`
	Default bool        `codec:"default,omitempty"` // the keys without a rule
	Policy  rule.Policy `codec:"policy,omitempty"`
	Seconds float64     `codec:"seconds"` // that the counts cover

	// These are exact.
	Reads float64 `codec:"reads"`
	Hits  float64 `codec:"hits"`

	// These are the size of the sample.
	Samples        float64 `codec:"samples"` // reads
	Keys           float64 `codec:"keys"`    // the recent maximum
	EvictedSamples float64 `codec:"evicted_samples,omitempty"`
	Complete       bool    `codec:"complete,omitempty"` // it has every key

	// These are estimates for all keys.
	Gain          [Sizes]float64 `codec:"gain"`   // simulated hits minus real ones
	Unsure        [Sizes]float64 `codec:"unsure"` // reads whose outcome depends on the time before the model's start
	Evicted       float64        `codec:"evicted,omitempty"`
	EvictedAge    float64        `codec:"age,omitempty"`    // the sum of the times since their last use
	EvictedUnseen float64        `codec:"unseen,omitempty"` // the part of Evicted that was last used before the model's start

	HalfTooSmall bool `codec:"too_small,omitempty"` // half the memory cannot hold the keys that are never evicted
}

func (c *Counts) addRead(weight float64, found bool, hit, unsure [Sizes]bool) {
	c.Samples++
	for size := range Sizes {
		c.Gain[size] += weight * (float64(bit(hit[size])) - float64(bit(found)))
		c.Unsure[size] += weight * float64(bit(unsure[size]))
	}
}

func (c *Counts) fade(factor float64) {
	for _, n := range [...]*float64{&c.Reads, &c.Hits, &c.Samples, &c.Keys, &c.EvictedSamples, &c.Evicted, &c.EvictedAge, &c.EvictedUnseen} {
		*n *= factor
	}
	for size := range Sizes {
		c.Gain[size] *= factor
		c.Unsure[size] *= factor
	}
}

// perSecond makes the counts of groups comparable whose models have started at different times.
func (c *Counts) perSecond(n float64) float64 { return n / max(c.Seconds, 1) }

// variance estimates the square of the sampling error, in reads per second. Only reads whose outcome depends on the size add to it.
func (c *Counts) variance() float64 {
	if c.Complete {
		return 0
	}
	n := max(min(c.Samples, c.Keys), 1)
	misses := c.Reads - c.Hits - min(c.Gain[0], 0)
	changed := max(slices.Max(c.Gain[:]), -slices.Min(c.Gain[:]), misses/math.Sqrt(n)) // a small sample may have overlooked a gain
	return c.perSecond(changed) * c.perSecond(misses) / n
}

// Why a curve has no forecast.
const (
	TooFewSamples = "too few samples"
	NotLRU        = "only LRU policies have a forecast"
	NeverEvicts   = "the policy evicts nothing"
	Mismatch      = "the simulation does not match the real hit rate"
)

// The bounds of a figure that depends on the time before a model's start.
const (
	AtLeast = "at least"
	AtMost  = "at most"
)

const (
	minSamples        = 1000
	minEvictedSamples = 10

	// These are shares of all reads, or of all evictions.
	maxStandardError = 0.015
	maxMismatch      = 0.03
	maxUnsure        = 0.02
)

// Curve is the forecast for some keys.
type Curve struct {
	// Points are in the order of their memory. With a Reason, there is at most the real hit rate. Half the memory is missing if it cannot
	// hold the keys that are never evicted.
	Points     []Point `json:"points"`
	Reason     string  `json:"reason,omitempty"`
	Samples    int64   `json:"samples"`               // recent reads of sampled keys
	EvictedAge *Age    `json:"evicted_age,omitempty"` // nil with too few evictions
}

// Point is the hit rate with a multiple of the memory.
type Point struct {
	Memory  float64 `json:"memory"`
	HitRate float64 `json:"hit_rate"` // 0 to 1
	Bound   string  `json:"bound,omitempty"`
}

// Age is the mean time from the last use of a key to its eviction.
type Age struct {
	Millis int64  `json:"ms"`
	Bound  string `json:"bound,omitempty"`
}

// At returns the point of a size.
func (c Curve) At(size int) (p Point, known bool) {
	for _, p := range c.Points {
		if p.Memory == Factor(size) {
			return p, true
		}
	}
	return Point{}, false
}

// Combine returns the curve for the keys of some rules and groups.
func Combine(parts []Counts) Curve {
	var sum readRates
	for i := range parts {
		sum.add(&parts[i])
	}
	curve := Curve{Points: []Point{}, Reason: sum.reason(), Samples: int64(math.Round(sum.samples)), EvictedAge: evictedAge(parts)}
	for size := range Sizes {
		fits := size >= Current || !sum.halfTooSmall
		if curve.Reason == "" && fits || size == Current && sum.reads > 0 {
			curve.Points = append(curve.Points, sum.point(size))
		}
	}
	return curve
}

// readRates is a sum of Counts, in reads per second.
type readRates struct {
	reads, hits  float64
	lru, notLRU  float64 // the parts of reads under policies that evict
	gain, unsure [Sizes]float64
	variance     float64
	samples      float64 // no rate
	halfTooSmall bool
}

func (s *readRates) add(c *Counts) {
	s.reads += c.perSecond(c.Reads)
	s.hits += c.perSecond(c.Hits)
	s.samples += c.Samples
	s.halfTooSmall = s.halfTooSmall || c.HalfTooSmall
	switch {
	case c.Policy == rule.NoEviction:
	case c.Policy.LFU() || c.Policy == rule.VolatileTTL:
		s.notLRU += c.perSecond(c.Reads)
	default:
		s.lru += c.perSecond(c.Reads)
		s.variance += c.variance()
		for size := range Sizes {
			s.gain[size] += c.perSecond(c.Gain[size])
			s.unsure[size] += c.perSecond(c.Unsure[size])
		}
	}
}

func (s *readRates) reason() string {
	switch {
	case s.reads == 0:
		return TooFewSamples
	case s.notLRU > maxUnsure*s.reads:
		return NotLRU
	case s.lru+s.notLRU == 0:
		return NeverEvicts
	case s.samples < minSamples || math.Sqrt(s.variance) > maxStandardError*s.reads:
		return TooFewSamples
	case math.Abs(s.gain[Current]) > maxMismatch*s.reads:
		return Mismatch
	}
	return ""
}

func (s *readRates) point(size int) Point {
	hits := s.hits + s.gain[size] - s.gain[Current]
	p := Point{Memory: Factor(size), HitRate: min(max(hits/s.reads, 0), 1)}
	switch {
	case s.unsure[size] <= maxUnsure*s.reads:
	case size < Current:
		p.Bound = AtMost
	default:
		p.Bound = AtLeast
	}
	return p
}

func evictedAge(parts []Counts) *Age {
	var samples, evicted, ages, unseen float64
	for i := range parts {
		c := &parts[i]
		samples += c.EvictedSamples
		evicted += c.perSecond(c.Evicted)
		ages += c.perSecond(c.EvictedAge)
		unseen += c.perSecond(c.EvictedUnseen)
	}
	if samples < minEvictedSamples {
		return nil
	}
	age := &Age{Millis: int64(ages / evicted)}
	if unseen > maxUnsure*evicted {
		age.Bound = AtLeast
	}
	return age
}
