package migrate

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// This file keeps a copy up to date without a stream of commands: it copies each key that was reported as changed. So the copy is exact
// only after the writes have stopped.

// maxChangedBytes bounds the keys that wait. Beyond it, all keys are copied.
const maxChangedBytes = 64 << 20

// librariesPause is the time between two comparisons of the functions. Verify waits longer than this for a copy.
const librariesPause = 4 * beat

// changes are the keys that must be copied. Any goroutine may add some.
type changes struct {
	mu    sync.Mutex
	keys  map[Key]bool
	bytes int
	all   bool
}

func (c *changes) add(key Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.keys == nil {
		c.keys = map[Key]bool{}
	}
	if !c.all && !c.keys[key] {
		c.keys[key], c.bytes = true, c.bytes+len(key.Name)+64
		c.all = c.bytes > maxChangedBytes
	}
}

// addAll is for changes that may have been missed.
func (c *changes) addAll() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = true
}

func (c *changes) waiting() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return int64(len(c.keys))
}

func (c *changes) take() (keys []Key, all bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	keys, all = slices.SortedFunc(maps.Keys(c.keys), func(a, b Key) int { return a.DB - b.DB }), c.all
	c.keys, c.bytes, c.all = nil, 0, false
	return keys, all
}

// mirror copies keys from one keyspace to another.
type mirror struct {
	changes
	from, to     *keyspace
	put          func(Key, value) error // replaces or deletes a key
	flush        func() error           // completes the calls of put
	putLibraries func(context.Context, []string) error
	status       *reporter
	compared     time.Time // when the functions were
}

// round copies what has changed since the last one.
func (m *mirror) round(ctx context.Context) (err error) {
	if keys, all := m.take(); all {
		err = scanBoth(ctx, m.from, m.to, func(keys []Key) error {
			m.status.report(copying)
			return m.copy(ctx, keys)
		})
	} else {
		err = m.copy(ctx, keys)
	}
	if err == nil && time.Since(m.compared) > librariesPause {
		m.compared, err = time.Now(), m.copyFunctions(ctx)
	}
	if m.status.LagKeys = m.waiting(); err == nil {
		m.status.report(replaying)
	}
	return err
}

// lastRound is a round that also looks at the functions.
func (m *mirror) lastRound(ctx context.Context) error {
	m.compared = time.Time{}
	return m.round(ctx)
}

func (m *mirror) copy(ctx context.Context, keys []Key) error {
	if err := m.from.read(ctx, keys, m.put); err != nil {
		return err
	}
	m.status.Keys += int64(len(keys))
	return m.flush()
}

func (m *mirror) copyFunctions(ctx context.Context) error {
	want, err := m.from.libraries(ctx)
	if err != nil {
		return err
	}
	return m.putLibraries(ctx, want)
}
