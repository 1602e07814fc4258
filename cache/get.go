package cache

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringraft/ringraft/client/cacheaside"
)

// Get returns the value of a key. On a miss, it calls load and stores the result, or it waits for the load of another caller. The error
// is that of the loader, or [ErrNotFound] if the row does not exist. With a nil load, a miss is ErrNotFound and an outage is an error.
//
// load runs in another goroutine. It continues if ctx ends, so that a slow row is stored for later callers, and a refresh runs after Get has
// returned. Its context has the values of ctx, and ends after [Config].LoadTimeout.
func (c *Cache[V]) Get(ctx context.Context, key string, load func(ctx context.Context) (V, error)) (V, error) {
	l := c.link.Load()
	came := l.loads.Arrive()
	r := c.read(ctx, l, c.cfg.Prefix+key)
	var source cacheaside.Source
	if load != nil && r.need != nothing {
		source = c.sourceOfOne(l, key, load)
	}
	switch {
	case source == nil:
	case r.need == refresh:
		l.loads.Refresh(ctx, []cacheaside.Missing{r.missing}, source)
	default:
		r = c.load(ctx, l, came, []cacheaside.Missing{r.missing}, source)[0]
	}
	if r.err == nil && !r.found {
		noteNotFound(ctx)
		r.err = ErrNotFound
	}
	return r.value, r.err
}

// GetMany is [Cache.Get] for several keys. The result lacks the keys whose rows do not exist. With an error, it has the values that it got.
//
// load gets the missing keys together, and leaves out those that do not exist. ErrNotFound for several keys is a failure, since it names
// none. load is called again for keys whose load by another caller has failed, and in the background for stale keys. Each step sends one
// request per group and thousand keys.
func (c *Cache[V]) GetMany(ctx context.Context, keys []string, load func(ctx context.Context, keys []string) (map[string]V, error)) (map[string]V, error) {
	l := c.link.Load()
	came := l.loads.Arrive()
	batch := batch[V]{prefix: c.cfg.Prefix, values: make(map[string]V, len(keys))}
	var missing, stale []cacheaside.Missing
	for _, r := range c.readMany(ctx, l, keys) {
		if load != nil && r.need == loading {
			missing = append(missing, r.missing)
			continue
		}
		batch.add(r)
		if load != nil && r.need == refresh {
			stale = append(stale, r.missing)
		}
	}
	source := c.sourceOfMany(l, load)
	if len(stale) > 0 {
		l.loads.Refresh(ctx, stale, source)
	}
	for _, r := range c.load(ctx, l, came, missing, source) {
		batch.add(r)
	}
	return batch.values, batch.err
}

// batch collects the results of GetMany.
type batch[V any] struct {
	prefix string
	values map[string]V
	err    error // the first
}

func (b *batch[V]) add(r result[V]) {
	switch {
	case r.found:
		b.values[r.missing.Key[len(b.prefix):]] = r.value
	case b.err == nil:
		b.err = r.err
	}
}

// result is what is known of a key.
type result[V any] struct {
	value   V
	found   bool
	err     error // it stands unless a load replaces it
	need    need
	missing cacheaside.Missing // always has the key
}

// need is the work for a loader.
type need uint8

const (
	nothing need = iota
	refresh      // in the background
	loading
)

func (c *Cache[V]) read(ctx context.Context, l *link, key string) result[V] {
	e, kept := l.findNear(key)
	if kept {
		return c.classify(ctx, key, e, true)
	}
	e, err := l.reader.Read(ctx, key)
	if err == nil {
		return c.classify(ctx, key, e, false)
	}
	r, isNews := c.failed(ctx, key, err)
	if isNews {
		c.report(ctx, fmt.Errorf("reading %.100q: %w", key, err))
	}
	return r
}

// readMany returns one result for each distinct key.
func (c *Cache[V]) readMany(ctx context.Context, l *link, keys []string) []result[V] {
	results := make([]result[V], 0, len(keys))
	seen := make(map[string]bool, len(keys))
	var remote []string
	for _, name := range keys {
		if seen[name] {
			continue
		}
		seen[name] = true
		key := c.cfg.Prefix + name
		e, kept := l.findNear(key)
		if kept {
			results = append(results, c.classify(ctx, key, e, true))
		} else {
			remote = append(remote, key)
		}
	}
	if len(remote) == 0 {
		return results
	}
	reported := false
	for i, outcome := range l.reader.ReadMany(ctx, remote) {
		if outcome.Err == nil {
			results = append(results, c.classify(ctx, remote[i], outcome.Entry, false))
			continue
		}
		r, isNews := c.failed(ctx, remote[i], outcome.Err)
		if isNews && !reported {
			reported = true
			c.report(ctx, fmt.Errorf("reading %.100q: %w", remote[i], outcome.Err))
		}
		results = append(results, r)
	}
	return results
}

func (l *link) findNear(key string) (e cacheaside.Entry, kept bool) {
	if l.near == nil {
		return e, false
	}
	return l.near.Find(key)
}

// classify decodes and counts an entry that was read.
func (c *Cache[V]) classify(ctx context.Context, key string, e cacheaside.Entry, near bool) result[V] {
	r := result[V]{missing: cacheaside.Missing{Key: key, Replaces: e.Version}}
	var err error
	if e.Found {
		r.value, r.found, err = decode[V](c.cfg.Codec, e.Bytes)
	}
	if err != nil {
		c.report(ctx, fmt.Errorf("decoding %.100q: %w", key, err))
	}
	if !e.Found || err != nil {
		r.need = loading
		c.emit(ctx, Event{Kind: EventMiss, Key: key})
		return r
	}
	if r.found && e.IsStale(c.cfg.Stale) {
		r.need = refresh
	}
	c.emit(ctx, Event{Kind: EventHit, Key: key, Near: near, Stale: r.need == refresh})
	return r
}

// failed counts a read without an entry. An outage is news if the guard has not known it.
func (c *Cache[V]) failed(ctx context.Context, key string, err error) (r result[V], isNews bool) {
	r = result[V]{err: err, missing: cacheaside.Missing{Key: key, Unleased: true}}
	if ctx.Err() != nil || !cacheaside.IsOutage(err) {
		r.err = c.counted(ctx, err)
		return r, false
	}
	r.need = loading
	c.emit(ctx, Event{Kind: EventMiss, Key: key, Err: err})
	return r, !errors.Is(err, cacheaside.ErrBypassed)
}
