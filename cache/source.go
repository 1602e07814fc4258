package cache

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringraft/ringraft/client/cacheaside"
)

// This file turns the loaders of callers into sources of stored bytes.

func (c *Cache[V]) sourceOfOne(key string, load func(context.Context) (V, error)) cacheaside.Source {
	return c.sourceOfMany(func(ctx context.Context, _ []string) (map[string]V, error) {
		value, err := load(ctx)
		if err != nil {
			return nil, err
		}
		return map[string]V{key: value}, nil
	})
}

func (c *Cache[V]) sourceOfMany(load func(context.Context, []string) (map[string]V, error)) cacheaside.Source {
	return func(ctx context.Context, keys []string) ([]cacheaside.Entry, error) {
		names := make([]string, len(keys))
		for i, key := range keys {
			names[i] = key[len(c.cfg.Prefix):]
		}
		c.counters.loads.Add(1)
		succeeded := false
		defer func() {
			if !succeeded {
				c.counters.loadErrors.Add(1)
			}
		}()
		values, err := load(ctx, names)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return nil, err
		}
		succeeded = true
		return c.entriesOf(keys, values)
	}
}

// entriesOf takes the whole keys, since a loader may reorder the names that it has got.
func (c *Cache[V]) entriesOf(keys []string, values map[string]V) ([]cacheaside.Entry, error) {
	entries := make([]cacheaside.Entry, len(keys))
	for i, key := range keys {
		value, found := values[key[len(c.cfg.Prefix):]]
		if !found {
			entries[i] = cacheaside.Entry{Bytes: []byte(notFound), TTL: cacheaside.Lifetime(c.cfg.NotFoundTTL, 0), Found: c.cfg.NotFoundTTL > 0}
			continue
		}
		data, err := encode(c.cfg.Codec, value)
		if err != nil {
			return nil, c.counted(fmt.Errorf("encoding %.100q: %w", key, err))
		}
		entries[i] = cacheaside.Entry{Bytes: data, TTL: cacheaside.Lifetime(c.cfg.TTL, c.cfg.Stale), Found: true}
	}
	return entries, nil
}
