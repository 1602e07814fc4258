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
// load runs in another goroutine, and a refresh runs after Get has returned. Its context has the values of ctx. That context ends after
// [Config].LoadTimeout, or when all callers have left.
func (c *Cache[V]) Get(ctx context.Context, key string, load func(ctx context.Context) (V, error)) (V, error) {
	came := c.loads.Arrive()
	r := c.read(ctx, c.cfg.Prefix+key)
	var source cacheaside.Source
	if load != nil && r.need != nothing {
		source = c.sourceOfOne(key, load)
	}
	switch {
	case source == nil:
	case r.need == refresh:
		c.loads.Refresh(ctx, []cacheaside.Missing{r.missing}, source)
	default:
		r = c.loaded(r.missing.Key, c.loads.Load(ctx, came, []cacheaside.Missing{r.missing}, source)[0])
	}
	if r.err == nil && !r.found {
		r.err = ErrNotFound
	}
	return r.value, r.err
}

// GetMany is [Cache.Get] for several keys. The result lacks the keys whose rows do not exist. With an error, it has the values that it got.
//
// load gets the missing keys together, and leaves out those that do not exist. It is called again for keys whose load has failed in
// another process, and in the background for stale keys. Each step sends one request per group and thousand keys.
func (c *Cache[V]) GetMany(ctx context.Context, keys []string, load func(ctx context.Context, keys []string) (map[string]V, error)) (map[string]V, error) {
	came := c.loads.Arrive()
	batch := batch[V]{prefix: c.cfg.Prefix, values: make(map[string]V, len(keys))}
	var missing, stale []cacheaside.Missing
	for _, r := range c.readMany(ctx, keys) {
		if load != nil && r.need == loading {
			missing = append(missing, r.missing)
			continue
		}
		batch.add(r)
		if load != nil && r.need == refresh {
			stale = append(stale, r.missing)
		}
	}
	source := c.sourceOfMany(load)
	if len(stale) > 0 {
		c.loads.Refresh(ctx, stale, source)
	}
	for i, outcome := range c.loads.Load(ctx, came, missing, source) {
		batch.add(c.loaded(missing[i].Key, outcome))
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

func (c *Cache[V]) read(ctx context.Context, key string) result[V] {
	e, kept := c.findNear(key)
	if kept {
		return c.classify(key, e, true)
	}
	e, err := c.guard.Read(ctx, c.reader, key)
	if err == nil {
		return c.classify(key, e, false)
	}
	r, isNews := c.failed(ctx, key, err)
	if isNews {
		c.report(fmt.Errorf("reading %.100q: %w", key, err))
	}
	return r
}

// readMany returns one result for each distinct key.
func (c *Cache[V]) readMany(ctx context.Context, keys []string) []result[V] {
	results := make([]result[V], 0, len(keys))
	seen := make(map[string]bool, len(keys))
	var remote []string
	for _, name := range keys {
		if seen[name] {
			continue
		}
		seen[name] = true
		key := c.cfg.Prefix + name
		e, kept := c.findNear(key)
		if kept {
			results = append(results, c.classify(key, e, true))
		} else {
			remote = append(remote, key)
		}
	}
	if len(remote) == 0 {
		return results
	}
	reported := false
	for i, outcome := range c.guard.ReadMany(ctx, c.reader, remote) {
		if outcome.Err == nil {
			results = append(results, c.classify(remote[i], outcome.Entry, false))
			continue
		}
		r, isNews := c.failed(ctx, remote[i], outcome.Err)
		if isNews && !reported {
			reported = true
			c.report(fmt.Errorf("reading %.100q: %w", remote[i], outcome.Err))
		}
		results = append(results, r)
	}
	return results
}

func (c *Cache[V]) findNear(key string) (e cacheaside.Entry, kept bool) {
	if c.near == nil {
		return e, false
	}
	return c.near.Find(key)
}

// classify decodes and counts an entry that was read.
func (c *Cache[V]) classify(key string, e cacheaside.Entry, near bool) result[V] {
	r := result[V]{missing: cacheaside.Missing{Key: key, Replaces: e.Version}}
	var err error
	if e.Found {
		r.value, r.found, err = decode[V](c.cfg.Codec, e.Bytes)
	}
	if err != nil {
		c.report(fmt.Errorf("decoding %.100q: %w", key, err))
	}
	switch {
	case !e.Found || err != nil:
		c.counters.misses.Add(1)
		r.need = loading
	case near:
		c.counters.nearHits.Add(1)
	default:
		c.counters.clusterHits.Add(1)
	}
	if r.found && e.IsStale(c.cfg.Stale) {
		c.counters.staleHits.Add(1)
		r.need = refresh
	}
	return r
}

// failed counts a read without an entry. An outage is news if the guard has not known it.
func (c *Cache[V]) failed(ctx context.Context, key string, err error) (r result[V], isNews bool) {
	r = result[V]{err: err, missing: cacheaside.Missing{Key: key, Unleased: true}}
	if ctx.Err() != nil || !cacheaside.IsOutage(err) {
		c.counters.errors.Add(1)
		return r, false
	}
	c.counters.misses.Add(1)
	c.counters.bypasses.Add(1)
	r.need = loading
	return r, !errors.Is(err, cacheaside.ErrBypassed)
}

// loaded decodes the outcome of a load. So a miss gives the same value as a later hit.
func (c *Cache[V]) loaded(key string, outcome cacheaside.Outcome) result[V] {
	r := result[V]{err: outcome.Err, missing: cacheaside.Missing{Key: key}}
	if outcome.Err != nil || !outcome.Found {
		return r
	}
	var err error
	r.value, r.found, err = decode[V](c.cfg.Codec, outcome.Bytes)
	if err != nil {
		r.err = c.counted(fmt.Errorf("decoding %.100q: %w", key, err))
	}
	return r
}
