package compress

import (
	"time"

	"github.com/ringraft/ringraft/internal/data/compressed"
)

const (
	// After patience values in a row that did not shrink, a scope skips some. Their number doubles with each further one, up to mostSkipped.
	patience    = 16
	mostSkipped = 1 << 10

	// windowBytes is over how many plain bytes the ratio is measured. A fall to fallenRatio of the best one calls for a new dictionary.
	windowBytes = 512 << 10
	fallenRatio = 0.75

	// The pause between two attempts to learn is leastPause after a new dictionary. It grows by pauseFactor with each attempt that finds none,
	// up to mostPause. If the ratio falls, it is shorter by fallenFactor.
	leastPause   = time.Minute
	mostPause    = 24 * time.Hour
	pauseFactor  = 4
	fallenFactor = 30
)

// scope decides which values of a rule or database to compress, and when to learn. The lock of its Compressor guards it.
type scope struct {
	name       string
	dictionary *compressed.Dictionary // nil: none yet
	sample     *sample                // nil unless it is being taken

	failures int // values in a row that did not shrink
	skipped  int // so many next values stay plain

	plain, stored int // bytes in this window
	bestRatio     float64
	fallen        bool

	attempted time.Time // zero: never, or the dictionary has ended since
	pause     time.Duration
	announced time.Time // when a dictionary was learned that is not in use yet
}

// use makes d the dictionary of the next values.
func (s *scope) use(d *compressed.Dictionary, now time.Time) {
	if d.ID() == s.dictionary.ID() {
		return
	}
	expected := s.bestRatio // of the attempt that has found d. The values may have changed again since
	*s = scope{name: s.name, dictionary: d}
	if d == nil {
		return
	}
	s.attempted = now
	s.pause = leastPause
	s.bestRatio = expected
}

// tries reports whether a value is worth the CPU.
func (s *scope) tries(plain int) bool {
	if s.skipped == 0 {
		return true
	}
	s.skipped--
	s.measure(plain, plain)
	return false
}

// note takes the outcome of a try. stored is 0 if the value did not shrink.
func (s *scope) note(plain, stored int) {
	if stored > 0 {
		s.failures = 0
		s.skipped = 0
		s.measure(plain, stored)
		return
	}
	s.measure(plain, plain)
	s.failures = min(s.failures+1, 2*patience)
	if s.failures >= patience {
		s.skipped = min(1<<(s.failures-patience), mostSkipped)
	}
}

func (s *scope) measure(plain, stored int) {
	s.plain += plain
	s.stored += stored
	if s.plain < windowBytes {
		return
	}
	ratio := float64(s.plain) / float64(s.stored)
	s.bestRatio = max(s.bestRatio, ratio)
	s.fallen = ratio < s.bestRatio*fallenRatio
	s.plain = 0
	s.stored = 0
}

func (s *scope) wantsSample(now time.Time) bool {
	pause := s.pause
	if s.fallen {
		pause /= fallenFactor
	}
	return s.sample == nil && now.Sub(s.attempted) >= pause
}

// endAttempt is called whatever has become of a sample. Later ratios are compared with the one that it has shown.
func (s *scope) endAttempt(now time.Time, ratio float64) {
	s.sample = nil
	s.attempted = now
	s.pause = min(max(s.pause*pauseFactor, leastPause), mostPause)
	s.bestRatio = ratio
	s.fallen = false
}
