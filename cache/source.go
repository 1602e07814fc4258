package cache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client/cacheaside"
)

// This file turns the loaders of callers into sources of stored bytes.

// KeepFor lets a loader choose the TTL of its rows, in the place of [Config].TTL and NotFoundTTL. ctx is the loader's context. Without keys,
// it concerns all rows of the load. If ttl is not positive, the callers get the rows and nothing is stored. Outside a loader, it does nothing.
func KeepFor(ctx context.Context, ttl time.Duration, keys ...string) {
	notes := notesOf(ctx)
	if notes == nil {
		return
	}
	ttl = min(ttl, maxDuration)
	if ttl <= 0 {
		ttl = cacheaside.NotStored
	}
	notes.mu.Lock()
	defer notes.mu.Unlock()
	if len(keys) == 0 {
		notes.ttl = ttl
	}
	for _, key := range keys {
		if notes.ttlByKey == nil {
			notes.ttlByKey = map[string]time.Duration{}
		}
		notes.ttlByKey[key] = ttl
	}
}

// loadNotes is what a cache learns through the context of one loader.
type loadNotes struct {
	mu       sync.Mutex
	ttl      time.Duration // 0 if the loader has chosen none
	ttlByKey map[string]time.Duration
	// gotNotFound says that a Get has returned ErrNotFound to the loader.
	gotNotFound bool
}

type notesKey struct{}

func notesOf(ctx context.Context) *loadNotes {
	notes, _ := ctx.Value(notesKey{}).(*loadNotes)
	return notes
}

// noteNotFound is called before a Get returns ErrNotFound.
func noteNotFound(ctx context.Context) {
	notes := notesOf(ctx)
	if notes == nil {
		return
	}
	notes.mu.Lock()
	defer notes.mu.Unlock()
	notes.gotNotFound = true
}

func (c *Cache[V]) sourceOfOne(l *link, key string, load func(context.Context) (V, error)) cacheaside.Source {
	return c.sourceOfMany(l, func(ctx context.Context, _ []string) (map[string]V, error) {
		value, err := load(ctx)
		if err != nil {
			return nil, err
		}
		return map[string]V{key: value}, nil
	})
}

var errLoaderPanicked = errors.New("the loader panicked")

func (c *Cache[V]) sourceOfMany(l *link, load func(context.Context, []string) (map[string]V, error)) cacheaside.Source {
	return func(ctx context.Context, keys []string) ([]cacheaside.Outcome, error) {
		names := make([]string, len(keys))
		for i, key := range keys {
			names[i] = key[len(c.cfg.Prefix):]
		}
		c.counters.loads.Add(1)
		event := Event{Kind: EventLoad, Key: keys[0], Keys: len(keys), Err: errLoaderPanicked}
		began := time.Now()
		defer func() {
			event.Took = time.Since(began)
			c.emit(ctx, event)
		}()
		notes := new(loadNotes)
		values, err := load(context.WithValue(ctx, notesKey{}, notes), names)
		event.Err = failureOf(err, len(keys))
		if event.Err != nil {
			return nil, event.Err
		}
		return c.outcomesOf(ctx, l, keys, values, notes, err != nil), nil
	}
}

// failureOf returns nil if the error of a loader is a result. Of several keys, ErrNotFound does not say which. The failure does not wrap it,
// since a caller would take it for a word about its own row.
func failureOf(err error, keys int) error {
	switch {
	case !errors.Is(err, ErrNotFound):
		return err
	case keys > 1:
		return fmt.Errorf("the loader of %d keys returned %q: it must leave out the rows that do not exist, and return no error", keys, err.Error())
	}
	return nil
}

// outcomesOf takes the whole keys, since a loader may reorder the names that it has got. saidNotFound means that it returned ErrNotFound.
func (c *Cache[V]) outcomesOf(ctx context.Context, l *link, keys []string, values map[string]V, notes *loadNotes, saidNotFound bool) []cacheaside.Outcome {
	notes.mu.Lock()
	defer notes.mu.Unlock()
	outcomes := make([]cacheaside.Outcome, len(keys))
	for i, key := range keys {
		name := key[len(c.cfg.Prefix):]
		value, found := values[name]
		chosen := cmp.Or(notes.ttlByKey[name], notes.ttl)
		switch {
		case found:
			outcomes[i] = c.outcomeOf(ctx, key, value, cmp.Or(chosen, c.cfg.TTL))
		case saidNotFound && notes.gotNotFound: // it may only have passed on that of another row
		default:
			outcomes[i].Entry = missingRow(cmp.Or(chosen, c.cfg.NotFoundTTL))
		}
		if l.near != nil && c.cfg.Stale > 0 && outcomes[i].Err == nil {
			l.near.Revise(key, outcomes[i].Entry)
		}
	}
	return outcomes
}

func (c *Cache[V]) outcomeOf(ctx context.Context, key string, value V, ttl time.Duration) cacheaside.Outcome {
	data, err := encode(c.cfg.Codec, value)
	if err != nil {
		return cacheaside.Outcome{Err: c.counted(ctx, fmt.Errorf("encoding %.100q: %w", key, err))}
	}
	if ttl != cacheaside.NotStored {
		ttl = cacheaside.Lifetime(ttl, c.cfg.Stale)
	}
	return cacheaside.Outcome{Entry: cacheaside.Entry{Bytes: data, TTL: ttl, Found: true}}
}

func missingRow(ttl time.Duration) cacheaside.Entry {
	if ttl <= 0 {
		return cacheaside.Entry{}
	}
	return cacheaside.Entry{Bytes: []byte(notFound), TTL: cacheaside.Lifetime(ttl, 0), Found: true}
}
