package compress

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/internal/data/compressed"
)

// offer gives a scope values of 1,000 bytes, and returns how many it has tried. stored is 0 for those that do not shrink.
func offer(s *scope, values int, stored func(i int) int) (tried int) {
	for i := range values {
		if s.tries(1000) {
			tried++
			s.note(1000, stored(i))
		}
	}
	return tried
}

func always(stored int) func(int) int { return func(int) int { return stored } }

func TestValuesThatDoNotShrinkAreSoonSkipped(t *testing.T) {
	t.Parallel()
	var s scope
	if tried := offer(&s, 100_000, always(0)); tried > 130 {
		t.Errorf("%d of 100,000 values of noise are tried", tried)
	}
	if tried := offer(&s, 100_000, always(200)); tried < 100_000-mostSkipped {
		t.Errorf("%d of 100,000 are tried once they shrink", tried)
	}
	if tried := offer(&s, 100_000, func(i int) int { return i % 10 / 9 * 200 }); tried != 100_000 {
		t.Errorf("%d of 100,000 are tried if one in ten shrinks", tried)
	}
}

func TestAScopeLearnsDailyAndWhenItsRatioFalls(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	var s scope
	if !s.wantsSample(now) {
		t.Fatal("a new scope takes no sample")
	}
	d, _ := compressed.Learn("", cachevalue.Model(1).Values(32, 600), nil)
	s.use(d, now)
	offer(&s, 2000, always(200))
	offer(&s, 2000, always(250))
	now = now.Add(2 * time.Second)
	if s.wantsSample(now) {
		t.Error("a fall by a fifth calls for a new dictionary")
	}
	offer(&s, 2000, always(280))
	if !s.wantsSample(now) {
		t.Error("a fall by over a quarter calls for no new dictionary")
	}
	attempts := 0
	for end := now.Add(30 * 24 * time.Hour); now.Before(end); now = now.Add(time.Minute) {
		if s.wantsSample(now) {
			attempts++
			s.endAttempt(now, 3.5)
		}
	}
	if attempts < 30 || attempts > 36 {
		t.Errorf("%d attempts in 30 days", attempts)
	}
}

func TestAChangeRightAfterAnAttemptIsNoticed(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	var s scope
	s.endAttempt(now, 5)
	offer(&s, 600, always(800))
	if !s.wantsSample(now.Add(2 * time.Second)) {
		t.Error("the scope waits for its next regular attempt")
	}
}

// One write can fill a sample before it is queued, so that the first reads find none of its values.
func TestASampleWithoutValuesIsReadAgainAndCountsAsNoAttempt(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	taken := newSample(now)
	for i := 0; !taken.full(); i++ {
		taken.add(fmt.Append(nil, i), 1000)
	}
	s := &scope{sample: taken}
	var c Compressor
	reads := 0
	for ; s.sample != nil && s.sample.ready(now); reads++ {
		taken.taken = true
		c.endSample(s, taken, 0, 1)
	}
	if reads != 1+mostRereads || !s.wantsSample(now) {
		t.Errorf("%d reads, want %d; a new sample begins at once: %t", reads, 1+mostRereads, s.wantsSample(now))
	}
}

// write offers a compressor so many different keys of a scope, and returns its sample.
func write(c *Compressor, scope string, keys, keyBytes int) *sample {
	for i := range keys {
		c.begin([]byte(scope), fmt.Appendf(nil, "%0*d", keyBytes, i), 200)
	}
	return c.scopes[scope].sample
}

func TestQuietScopesKeepNoOtherFromItsSample(t *testing.T) {
	t.Parallel()
	for name, keyBytes := range map[string]int{"short keys": 20, "long keys": 4000} {
		c := New(nil, nil)
		for i := range 3 * mostSamples {
			write(c, fmt.Sprint("quiet", i), 10, keyBytes)
		}
		busy := write(c, "busy", 5000, 20)
		if keyBytes > 20 {
			c.now = c.now.Add(partialTime)
			c.checkSamplesLocked(false)
			busy = write(c, "busy", 5000, 20)
		}
		if busy == nil || !busy.full() {
			t.Errorf("%s: the busy scope has no full sample", name)
		}
	}
}

func TestOnlyAFewSamplesAreLargeAtATime(t *testing.T) {
	t.Parallel()
	c := New(nil, nil)
	ready := 0
	for i := range 3 * mostSamples {
		s := write(c, fmt.Sprint(i), 1000, 20)
		if s.ready(c.now.Add(partialTime)) {
			ready++
		} else if len(s.keys) >= leastKeys {
			t.Errorf("a sample without a place has %d keys", len(s.keys))
		}
	}
	if ready != mostSamples {
		t.Errorf("%d samples are ready, want %d", ready, mostSamples)
	}
}
