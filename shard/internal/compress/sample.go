package compress

import (
	"bytes"
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/group"
)

const (
	// mostSamples is how many samples of a group have a place at a time. A sample needs one for its leastKeys-th key, or for more than
	// smallSample bytes of keys. So quiet scopes take no place.
	mostSamples = 8
	smallSample = 16 << 10
	// A sample that is not full will do after partialTime, if it has leastKeys. Otherwise it ends after sampleTime.
	leastKeys   = 64
	partialTime = 10 * time.Second
	sampleTime  = 10 * time.Minute
	// A sample counts if one in leastFoundShare of its keys has a value.
	leastFoundShare = 8
	// mostRereads is how often a sample that does not count is read again.
	mostRereads = 8
	// readTime bounds the waiting for the values of a sample.
	readTime = 2 * time.Second
)

// sample has keys that were written. Their values are read later. So it is small, and has only values that were stored, one for each key.
type sample struct {
	begun time.Time
	keys  map[string]struct{}
	bytes int
	taken bool // for learning. Nobody changes it then

	keyBytes int
	placed   bool // it is one of the mostSamples
	waits    bool // it has missed a key, because it had no place

	rereads int
}

func newSample(now time.Time) *sample { return &sample{begun: now, keys: map[string]struct{}{}} }

func (s *sample) full() bool { return s.bytes >= compressed.SampleBytes }

func (s *sample) add(key []byte, length int) {
	if s.taken || s.full() {
		return
	}
	if _, known := s.keys[string(key)]; !known {
		s.keys[string(key)] = struct{}{}
		s.keyBytes += len(key)
		s.bytes += max(len(key), min(length, compressed.SamplePart))
	}
}

// needsPlace reports whether the sample must have a place before it takes a key.
func (s *sample) needsPlace(key []byte) bool {
	small := len(s.keys)+1 < leastKeys && s.keyBytes+len(key) <= smallSample
	return !small && !s.placed && !s.taken && !s.full()
}

// place gives a sample that has waited the time to fill.
func (s *sample) place(now time.Time) {
	if s.waits {
		s.begun = now
	}
	s.placed = true
	s.waits = false
}

// idles reports whether the sample keeps a place for a few long keys.
func (s *sample) idles(now time.Time) bool {
	return s.placed && !s.taken && !s.ready(now) && now.Sub(s.begun) >= partialTime
}

func (s *sample) ready(now time.Time) bool {
	return !s.taken && (s.full() || len(s.keys) >= leastKeys && now.Sub(s.begun) >= partialTime)
}

func (s *sample) expired(now time.Time) bool { return !s.taken && now.Sub(s.begun) >= sampleTime }

// values reads the keys, which is no use of them. It waits for the writes that were sampled, and leaves out what readTime does not allow.
func (s *sample) values(g *group.Group) (values [][]byte) {
	ctx, cancel := context.WithTimeout(g.Context, readTime)
	defer cancel()
	applied := make(chan struct{})
	g.Batcher.AfterQueued(func() { close(applied) })
	await(ctx, applied)
	for name := range s.keys {
		if value := readValue(ctx, g, []byte(name)); value != nil {
			values = append(values, value)
		}
	}
	return values
}

// readValue returns the beginning of a string that can be compressed, or nil.
func readValue(ctx context.Context, g *group.Group, key []byte) (value []byte) {
	read := func(v op.GroupView) {
		rec, _ := v.Lookup(key)
		if !rec.Tree && compressed.Suits(rec.Value) {
			value = bytes.Clone(rec.Value[:min(len(rec.Value), compressed.SamplePart)])
		}
	}
	for {
		_, released := g.FSM.Reads().View(key, g.Now(), nil, read)
		if released == nil || ctx.Err() != nil {
			return value
		}
		await(ctx, released)
	}
}

func await(ctx context.Context, done <-chan struct{}) {
	select {
	case <-done:
	case <-ctx.Done():
	}
}
