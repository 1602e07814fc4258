package cache

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/client/cacheaside"
)

// load returns a result for each missing key, in any order. It loads a key again if another process has stored a value that this one cannot
// decode.
func (c *Cache[V]) load(ctx context.Context, l *link, came cacheaside.Arrival, missing []cacheaside.Missing, source cacheaside.Source) []result[V] {
	results := make([]result[V], 0, len(missing))
	for len(missing) > 0 {
		var again []cacheaside.Missing
		outcomes, wasCutShort := c.awaitLoads(ctx, l, came, missing, source)
		for i, outcome := range outcomes {
			m := missing[i]
			r := c.decoded(m.Key, outcome)
			last, hasCopy := c.lastCopy(l, m, outcome.Err != nil)
			switch {
			case r.err == nil:
			case hasCopy:
				c.counters.localCopies.Add(1)
				c.report(ctx, fmt.Errorf("serving the local copy of %.100q: %w", m.Key, r.err))
				r = last
			case outcome.IsForeign:
				c.report(ctx, r.err)
				again = append(again, cacheaside.Missing{Key: m.Key, Replaces: outcome.Version, Waited: cacheaside.NoPatience})
				continue
			case outcome.Err == nil:
				r.err = c.counted(ctx, r.err)
			case wasCutShort: // for a copy that is gone now
				again = append(again, m)
				continue
			}
			results = append(results, r)
		}
		missing = again
	}
	return results
}

// awaitLoads waits only for Config.Timeout if a local copy could serve for each key. A database that is down often hangs.
func (c *Cache[V]) awaitLoads(ctx context.Context, l *link, came cacheaside.Arrival, missing []cacheaside.Missing, source cacheaside.Source) (
	outcomes []cacheaside.Outcome, wasCutShort bool,
) {
	lacksCopy := func(m cacheaside.Missing) bool {
		_, hasCopy := c.lastCopy(l, m, true)
		return !hasCopy
	}
	if slices.ContainsFunc(missing, lacksCopy) {
		return l.loads.Load(ctx, came, missing, source), false
	}
	short, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	outcomes = l.loads.Load(short, came, missing, source)
	return outcomes, short.Err() != nil && ctx.Err() == nil
}

// lastCopy returns what the near cache still has of a key whose group is down, if its load has failed.
func (c *Cache[V]) lastCopy(l *link, m cacheaside.Missing, hasFailed bool) (r result[V], hasCopy bool) {
	if !hasFailed || !m.Unleased || l.near == nil || c.cfg.Stale == 0 {
		return r, false
	}
	e, kept := l.near.FindLast(m.Key)
	if !kept {
		return r, false
	}
	r = c.decoded(m.Key, cacheaside.Outcome{Entry: e})
	return r, r.err == nil
}

// decoded decodes the outcome of a load. So a miss gives the same value as a later hit.
func (c *Cache[V]) decoded(key string, outcome cacheaside.Outcome) result[V] {
	r := result[V]{err: outcome.Err, missing: cacheaside.Missing{Key: key}}
	if outcome.Err != nil || !outcome.Found {
		return r
	}
	var err error
	r.value, r.found, err = decode[V](c.cfg.Codec, outcome.Bytes)
	if err != nil {
		r.err = fmt.Errorf("decoding %.100q: %w", key, err)
	}
	return r
}
