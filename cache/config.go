package cache

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/cacheaside"
	"github.com/ringraft/ringraft/internal/op"
)

// Config describes a [Cache]. The zero value works.
type Config struct {
	// Prefix is put in front of each key, for example "user:". The client's user needs the rights to read and write it, and no others.
	Prefix string
	// TTL is how long a value is fresh. 0 is until it is deleted or evicted. Each value gets up to a tenth less, so that values that
	// were loaded together do not expire together.
	TTL time.Duration
	// Stale is how long a value is still served after its TTL. The first read then refreshes it in the background. A refresh that
	// fails is repeated by a later read, after a second at the earliest.
	//
	// With Near, the local copy is also served while its group is down, if the loader fails or takes longer than Timeout.
	Stale time.Duration
	// NotFoundTTL is how long the cache remembers that a row does not exist. With 0, each Get of such a row calls the loader.
	NotFoundTTL time.Duration
	// Codec encodes the values. nil is [JSON].
	Codec Codec

	// Near also keeps values in this process, so that most hits send no request. Writes through the same client show at once. Others
	// usually show within milliseconds, and after NearAge at the latest.
	Near bool
	// NearAge is at least 100 ms. 0 is 1 s.
	NearAge time.Duration
	// NearBytes is the memory for these values. A value that needs more than 1/64 of it is not kept. 0 is 64 MiB.
	NearBytes int

	// Timeout is how long a group may answer nothing before it counts as down. Reads of its keys then call the loader, and writes fail.
	// Time in the queues of this process does not count. 0 is 1 s.
	Timeout time.Duration
	// LoadTimeout is the time limit of a loader, and of its wait for Limit. 0 is 1 min.
	LoadTimeout time.Duration
	// Limit bounds how many loaders run at a time. Give the same one to all caches of a database. nil is no bound.
	Limit *Limit
	// OnError gets the errors that no call returns: of the cluster, of undecodable values, and of refreshes. It must not block.
	// nil logs one per second at most, as a warning of [slog.Default].
	OnError func(error)
	// OnEvent gets each hit, miss, load and error. ctx has the values of the caller's context. It must not block, and any number of
	// goroutines call it at once. integration/tracing shows how to use it for OpenTelemetry. It may be nil.
	OnEvent func(ctx context.Context, e Event)
}

// Limit bounds the loaders of the caches that share it. Further loads wait in their order, and refreshes are left to a later read. A load
// does not count if a loader that counts waits for it, so nested loads cannot deadlock.
type Limit struct{ loaders *cacheaside.Limit }

// NewLimit returns a limit of so many loaders. If that is not positive, it returns nil, which is no limit.
func NewLimit(loaders int) *Limit {
	if loaders <= 0 {
		return nil
	}
	return &Limit{cacheaside.NewLimit(loaders)}
}

func (c Config) near() cacheaside.NearConfig {
	return cacheaside.NearConfig{Prefix: c.Prefix, MaxAge: c.NearAge, Bytes: c.NearBytes}
}

// withDefaults returns the configuration in which every field has its value, or an error that names the wrong field.
func (c Config) withDefaults() (Config, error) {
	for _, d := range []struct {
		field string
		value time.Duration
	}{{"TTL", c.TTL}, {"Stale", c.Stale}, {"NotFoundTTL", c.NotFoundTTL}, {"Timeout", c.Timeout}, {"LoadTimeout", c.LoadTimeout}} {
		if d.value < 0 || d.value > maxDuration {
			return c, op.Invalid(d.field, "is %v; it must lie between 0 and %v", d.value, maxDuration)
		}
	}
	switch {
	case c.Stale > 0 && c.TTL == 0:
		return c, op.Invalid("Stale", "needs a TTL: a value without one never gets stale")
	case !c.Near && (c.NearAge != 0 || c.NearBytes != 0):
		return c, op.Invalid("Near", "is false, but NearAge or NearBytes is set")
	}
	c.NearAge = cmp.Or(c.NearAge, client.DefaultNearAge)
	c.NearBytes = cmp.Or(c.NearBytes, client.DefaultNearBytes)
	c.Timeout = cmp.Or(c.Timeout, time.Second)
	c.LoadTimeout = cmp.Or(c.LoadTimeout, time.Minute)
	if c.Codec == nil {
		c.Codec = JSON{}
	}
	if c.OnError == nil {
		c.OnError = logSometimes(c.Prefix)
	}
	return c, c.near().Check()
}

// logSometimes logs one error per second at most. A full cluster can cause one for each miss.
func logSometimes(prefix string) func(error) {
	var lastSecond atomic.Int64
	return func(err error) {
		now := time.Now().Unix()
		before := lastSecond.Swap(now)
		if before != now {
			slog.Warn("cache error", "prefix", prefix, "err", err)
		}
	}
}

// maxDuration keeps the sum of TTL and Stale within the cluster's limit.
const maxDuration = op.MaxTTL / 2 * time.Millisecond
