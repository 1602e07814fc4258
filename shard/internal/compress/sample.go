package compress

import (
	"bytes"
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/compressed"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/internal/group"
)

const (
	// mostSamples is how many scopes of a group take a sample at a time.
	mostSamples = 8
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
		s.bytes += max(len(key), min(length, compressed.SamplePart))
	}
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
	read := func(v op.View) {
		rec, _ := v.Lookup(key)
		if !rec.Tree && compressed.Suits(rec.Value) {
			value = bytes.Clone(rec.Value[:min(len(rec.Value), compressed.SamplePart)])
		}
	}
	for {
		_, released := g.FSM.View(key, g.Now(), nil, read)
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
