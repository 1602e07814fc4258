package forecast

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/rule"
)

var longFlag = flag.Bool("long", false, "compare with exact caches for ten seeds")

const (
	testLimit = 4000 * 200
	requests  = 60_000
	hour      = 3600_000
)

// zipf has the exponent 1.
func (c *exactCache) zipf(keys float64) int { return int(math.Pow(keys, c.random.Float64())) }

func uniform(c *exactCache, _ int) { c.fetch(c.random.IntN(12_000), 0) }

func newExacts(quota int64, policy rule.Policy, seed uint64) (all [Sizes]*exactCache) {
	for size := range all {
		all[size] = newExact(int64(Factor(size)*testLimit), int64(Factor(size)*float64(quota)), policy, seed)
	}
	return all
}

func runAll(all [Sizes]*exactCache, n int, request func(*exactCache, int)) {
	for _, c := range all {
		c.run(n, request)
	}
}

// wantCurve compares the forecast for the rules from first to last with the exact caches.
func wantCurve(t *testing.T, all [Sizes]*exactCache, first, last int) {
	t.Helper()
	curve := Combine(all[Current].model.Counts()[first : last+1])
	for size, c := range all {
		want := hitRate(c.real.Rules[first : last+1]...)
		got, known := curve.At(size)
		t.Logf("%v times the memory: %.3f, exactly %.3f, error %.3f", Factor(size), got.HitRate, want, math.Abs(got.HitRate-want))
		if !known || got.Bound != "" || math.Abs(got.HitRate-want) > 0.03 {
			t.Errorf("rules %d to %d, %v times the memory: %+v, want %.3f", first, last, Factor(size), curve, want)
		}
	}
}

func TestForecastMatchesExactCaches(t *testing.T) {
	someWithoutTTL := func(c *exactCache, i int) {
		if i < 1250 {
			c.set(1e6+i, 0)
		}
		c.fetch(c.random.IntN(10_000), hour)
	}
	twoRules := func(c *exactCache, i int) {
		uniform(c, i)
		if i%10 == 0 {
			c.fetch(-1-c.random.IntN(300), 0)
		}
	}
	for name, test := range map[string]struct {
		policy  rule.Policy
		quota   int64
		request func(*exactCache, int)
	}{
		"uniform":  {request: uniform},
		"Zipf":     {request: func(c *exactCache, _ int) { c.fetch(c.zipf(100_000), 0) }},
		"loop":     {request: func(c *exactCache, i int) { c.fetch(i%11_000, 0) }},
		"shifting": {request: func(c *exactCache, i int) { c.fetch(i/4+c.random.IntN(7500), 0) }},
		"TTL":      {request: func(c *exactCache, _ int) { c.fetch(c.random.IntN(12_000), 8000) }},
		"hot keys, one of them missing": {request: func(c *exactCache, i int) {
			uniform(c, i)
			c.fetch(1e6, 100)
			c.get(2e6)
		}},
		"deletes": {request: func(c *exactCache, i int) {
			uniform(c, i)
			if i%2 == 0 {
				c.delete(c.random.IntN(12_000))
			}
		}},
		"flushes": {request: func(c *exactCache, i int) {
			uniform(c, i)
			if i%20_000 == 0 {
				c.flush()
			}
		}},
		"no refills": {request: func(c *exactCache, i int) {
			c.get(c.random.IntN(6000))
			if i%3 == 0 {
				c.set(c.random.IntN(12_000), 20_000)
			}
		}},
		"keys with a TTL go first":    {request: someWithoutTTL},
		"keys that are never evicted": {policy: rule.VolatileLRU, request: someWithoutTTL},
		"rules that share the memory": {request: twoRules},
		"a small quota":               {quota: 100 * 200, request: twoRules},
	} {
		for seed := range 1 + 9*uint64(bit(*longFlag)) {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				all := newExacts(test.quota, test.policy, seed)
				real := all[Current]
				real.observe()
				runAll(all, requests, test.request)
				counts := real.model.Counts()
				if counts[0].Complete {
					t.Error("the sample has all keys")
				}
				wantCurve(t, all, 0, len(counts)-1)
				if len(counts) == 2 {
					wantCurve(t, all, 1, 1)
				}
				got, want := Combine(counts).EvictedAge, real.ages/real.evictions
				if got == nil || got.Bound != "" || math.Abs(float64(got.Millis-want)) > 0.05*float64(want) {
					t.Errorf("age of evicted keys: %+v, want %d ms", got, want)
				}
			})
		}
	}
}

func TestModelOfAFullCacheGivesBoundsUntilItKnowsTheKeys(t *testing.T) {
	all := newExacts(0, rule.StringsLRU, 1)
	request := func(c *exactCache, _ int) { c.fetch(c.random.IntN(8000), 100*hour) }
	runAll(all, 1250, func(c *exactCache, i int) { c.set(1e6+i, 0) }) // they stay, and the model never sees them
	runAll(all, requests/2, request)
	all[Current].observe()
	runAll(all, 5000, request)
	curve := Combine(all[Current].model.Counts())
	for size, bound := range []string{AtMost, "", AtLeast, AtLeast} {
		got, _ := curve.At(size)
		exact := hitRate(all[size].real.Rules...)
		if got.Bound != bound || bound == AtLeast && got.HitRate > exact || bound == AtMost && got.HitRate < exact {
			t.Errorf("%+v, want a true bound %q for %.3f", got, bound, exact)
		}
	}
	if curve.EvictedAge.Bound != AtLeast {
		t.Errorf("age %+v, want a lower bound", curve.EvictedAge)
	}
	runAll(all, requests/2, request)
	all[Current].now += 4 * hour
	runAll(all, requests/2, request)
	wantCurve(t, all, 0, 0)
}

func TestOldTrafficFades(t *testing.T) {
	c := newExact(testLimit, 0, rule.AllKeysLRU, 1)
	c.observe()
	c.run(requests/2, uniform)
	c.now += 365 * 24 * hour
	c.step()
	if got := Combine(c.model.Counts()); got.Reason != TooFewSamples || len(got.Points) != 0 || got.EvictedAge != nil {
		t.Errorf("after an idle year: %+v, want no figure", got)
	}
}

func TestSamplingRateRecoversAfterABurst(t *testing.T) {
	c := newExact(testLimit, 0, rule.AllKeysLRU, 1)
	c.observe()
	few := func(c *exactCache, i int) { c.fetch(i%500, 0) }
	for i := range 200_000 {
		few(c, i)
	}
	c.run(0, few)
	shift := c.model.Shifts()[0]
	for range shift + 1 {
		c.now += sparseTime
		c.run(100, few)
	}
	if got := c.model.Shifts()[0]; shift < 4 || got != 0 {
		t.Errorf("the shift is %d after the burst, and %d later; want at least 4, and 0", shift, got)
	}
}

func TestNoFigureWithoutEvidence(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*Counts)
		reason string
		points int
	}{
		"enough":         {func(*Counts) {}, "", 4},
		"no reads":       {func(c *Counts) { *c = Counts{} }, TooFewSamples, 0},
		"few reads":      {func(c *Counts) { c.Samples = 999 }, TooFewSamples, 1},
		"few keys":       {func(c *Counts) { c.Keys = 200 }, TooFewSamples, 1},
		"LFU":            {func(c *Counts) { c.Policy = rule.AllKeysLFU }, NotLRU, 1},
		"volatile-ttl":   {func(c *Counts) { c.Policy = rule.VolatileTTL }, NotLRU, 1},
		"noeviction":     {func(c *Counts) { c.Policy = rule.NoEviction }, NeverEvicts, 1},
		"another order":  {func(c *Counts) { c.Gain[Current] = -4000 }, Mismatch, 1},
		"half too small": {func(c *Counts) { c.HalfTooSmall = true }, "", 3},
	} {
		c := Counts{Reads: 100_000, Hits: 50_000, Samples: 10_000, Keys: 5000, Gain: [Sizes]float64{-10_000, 0, 10_000, 20_000}}
		test.change(&c)
		if got := Combine([]Counts{c}); got.Reason != test.reason || len(got.Points) != test.points {
			t.Errorf("%s: %+v, want %d points and the reason %q", name, got, test.points, test.reason)
		}
	}
}

func TestGroupsCountByTheirRateOfReads(t *testing.T) {
	got, _ := Combine([]Counts{{Seconds: 1000, Reads: 1e6, Hits: 1e6}, {Seconds: 10, Reads: 1e4}}).At(Current)
	if got.HitRate != 0.5 {
		t.Errorf("hit rate %v, want 0.5", got.HitRate)
	}
}

func heapBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestMemoryIsBoundedWithManyRules(t *testing.T) {
	before := heapBytes()
	budget := Budget{Keys: 16384, Events: 4096}
	m := NewModel(Group{Memory{Limit: 1 << 40}, make([]Rule, 257)}, budget, 0)
	s := new(Sampler)
	s.Configure(budget.Events, true)
	random := rand.New(rand.NewPCG(1, 1))
	for step := range uint64(20) {
		s.SetShifts(m.Shifts())
		for i := range 10_000 {
			e := Event{Kind: Write, Hash: random.Uint64(), Rule: uint16(i % 257), Database: uint16(i % 257), Size: 100, Deadline: hour, Evictable: true}
			if e.Rule == 0 {
				e.Hash <<= 32 // keys that are sampled at any rate
			}
			if s.Samples(int(e.Rule), e.Hash) {
				s.Add(e)
			}
		}
		s.SetIndex(step + 1)
		b, _ := s.Drain()
		m.Add(b)
		m.Step(step+1, 0)
		if m.length > budget.Keys+maxShift || len(b.Events) > budget.Events+maxShift {
			t.Fatalf("%d keys and %d events, want at most %+v", m.length, len(b.Events), budget)
		}
	}
	used := heapBytes() - before
	t.Logf("%d keys take %d bytes", m.length, used)
	if used > 8<<20 {
		t.Errorf("the model has %d bytes, want at most 8 MiB", used)
	}
}

func FuzzEvents(f *testing.F) {
	events := Events{{Kind: Write, Hash: 1, Time: 2, Size: 300, Deadline: 4, Rule: 1, Database: 6, Evictable: true, index: 7}, {Hash: 1, Found: true}}
	seed, _ := events.MarshalBinary()
	var decoded Events
	if err := decoded.UnmarshalBinary(seed); err != nil || !slices.Equal(decoded, events) {
		f.Fatalf("decoded %+v, %v; want %+v", decoded, err, events)
	}
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		var b Batch
		if err := b.Events.UnmarshalBinary(data); err != nil {
			return
		}
		m := NewModel(newExact(1000, 500, rule.StringsLRU, 1).real, Budget{Keys: 4, Events: 100}, 0)
		m.Add(b)
		for range delaySteps + 1 {
			m.Step(math.MaxInt64, 0)
		}
		for database := range m.keys {
			m.replay(&Event{Kind: flushDB, Database: database})
		}
		for _, c := range m.caches {
			if c.group != (pool{limit: c.group.limit}) || len(c.deadlines) != 0 {
				t.Errorf("an empty cache has %+v and %d deadlines", c.group, len(c.deadlines))
			}
		}
	})
}
