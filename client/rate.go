package client

import (
	"cmp"
	"context"
	"time"

	"github.com/ringraft/ringraft/client/cacheaside"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
)

// Rate is how much a rate limit allows: Units in each Per, and at most Burst at once. Burst 0 is as many as Units. A
// new limit is full, and it refills continuously.
type Rate struct {
	Units int64
	Per   time.Duration
	Burst int64
}

func (r Rate) take(name string, n int64) (lockop.Take, error) {
	if r.Units < 1 || r.Per <= 0 {
		return lockop.Take{}, op.Invalid("rate", "is %d in %v; both must be more than 0", r.Units, r.Per)
	}
	if r.Units > r.Per.Microseconds() {
		return lockop.Take{}, op.Invalid("rate", "is %d in %v; the limit is one per microsecond", r.Units, r.Per)
	}
	return lockop.Take{Name: []byte(name), Units: n, Interval: (r.Per.Microseconds() + r.Units - 1) / r.Units, Burst: cmp.Or(r.Burst, r.Units)}, nil
}

// Taken is the answer of a rate limit.
type Taken struct {
	OK    bool
	Left  int64         // units that could be taken now
	Retry time.Duration // if it is not OK: when there are enough
}

// Take takes n units from a rate limit, or none. All users of the limit must pass the same rate. The limit is exact,
// even across a failover. If there are too few units, [Taken].OK is false, the error is nil, and nothing is written.
func (c *Client) Take(ctx context.Context, name string, n int64, rate Rate) (Taken, error) {
	take, err := rate.take(name, n)
	if err != nil {
		return Taken{}, err
	}
	res, err := c.do(ctx, take, Local)
	return Taken{err == nil && !res.Unmet, res.Number, duration(res.TTL)}, err
}

// Limiter takes units from a rate limit in batches, so that most calls send no request. It uses a unit up to Rate.Per
// after taking it. So a short period can exceed the limit by one batch. Units can also stay unused here while other
// processes wait. Make it with [Client.Limiter].
type Limiter struct {
	client *Client
	name   string
	rate   Rate
	batch  int64

	turn chan struct{} // has an element while somebody uses the fields below
	left int64
	ends time.Time // when what is left is given up
}

// Limiter returns a limiter that takes batch units at a time. batch is 1 to the burst of the rate.
func (c *Client) Limiter(name string, rate Rate, batch int64) *Limiter {
	return &Limiter{client: c, name: name, rate: rate, batch: batch, turn: make(chan struct{}, 1)}
}

// Take takes one unit.
func (l *Limiter) Take(ctx context.Context) (Taken, error) {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return Taken{}, cacheaside.GaveUp(ctx)
	}
	if l.left == 0 || time.Now().After(l.ends) {
		t, err := l.client.Take(ctx, l.name, l.batch, l.rate)
		if err != nil || !t.OK {
			return t, err
		}
		l.left, l.ends = l.batch, time.Now().Add(l.rate.Per)
	}
	l.left--
	return Taken{OK: true, Left: l.left}, nil
}
