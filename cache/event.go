package cache

import (
	"context"
	"time"
)

// Event is something that a cache has done. See [Config].OnEvent.
type Event struct {
	Kind EventKind
	// Key has the cache's prefix. For a load, it is the first one. For an error, it is empty.
	Key string
	// Near and Stale describe a hit, as in [Stats].
	Near, Stale bool
	// Keys and Took describe a load.
	Keys int
	Took time.Duration
	// Err is set for an error, for a load that has failed, and for a miss that the cluster did not answer.
	Err error
}

// EventKind says what an [Event] is. [Stats] counts the same things.
type EventKind string

// The kinds of events.
const (
	EventHit   EventKind = "hit"   // one for each key
	EventMiss  EventKind = "miss"  // one for each key
	EventLoad  EventKind = "load"  // a loader has ended
	EventError EventKind = "error" // see Stats.Errors
)

// emit counts an event, and passes it to the hook.
func (c *Cache[V]) emit(ctx context.Context, e Event) {
	c.counters.add(&e)
	if c.cfg.OnEvent != nil {
		c.cfg.OnEvent(ctx, e)
	}
}

// counted counts an error that a call returns.
func (c *Cache[V]) counted(ctx context.Context, err error) error {
	if err != nil {
		c.emit(ctx, Event{Kind: EventError, Err: err})
	}
	return err
}

// report takes an error that no call returns.
func (c *Cache[V]) report(ctx context.Context, err error) { c.cfg.OnError(c.counted(ctx, err)) }
