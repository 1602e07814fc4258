package cacheaside

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// ErrBypassed is the error of a request that a [Guard] has not sent.
var ErrBypassed = op.Unavailable("the group of the key is down")

// IsOutage reports whether a request has got no answer.
func IsOutage(err error) bool {
	return errors.Is(err, op.ErrUnavailable) || errors.Is(err, op.ErrUnknownOutcome)
}

// Guard is a circuit breaker for each group. Once a request has got no answer in time, later ones fail at once, until a probe in the
// background succeeds. A group that only takes no writes still serves reads. A nil Guard lets all requests wait.
type Guard struct {
	cluster *Cluster
	timeout time.Duration
	ctx     context.Context // of the probes
	stop    context.CancelFunc
	probes  sync.WaitGroup
	count   atomic.Int64 // of outages; it spares most requests the lock

	mu      sync.Mutex
	outages map[outage]bool // each has a probe; false: it is only suspected
}

// outage is a group that fails either all requests, or only writes.
type outage struct {
	group  uint64
	writes bool
}

// byteTime is how much longer a write may take for each byte of its values.
const byteTime = 100 * time.Nanosecond

// NewGuard returns a guard that gives a small request so much time.
func NewGuard(cluster *Cluster, timeout time.Duration) *Guard {
	g := &Guard{cluster: cluster, timeout: timeout, outages: map[outage]bool{}}
	g.ctx, g.stop = context.WithCancel(context.Background())
	return g
}

// Close ends the probes.
func (g *Guard) Close() {
	g.mu.Lock()
	g.stop()
	g.mu.Unlock()
	g.probes.Wait()
}

// Reader is the [Cluster] or a [Near] cache.
type Reader interface {
	Read(ctx context.Context, key string) (Entry, error)
	ReadMany(ctx context.Context, keys []string) []Outcome
}

// Read is that of r, under the guard.
func (g *Guard) Read(ctx context.Context, r Reader, key string) (Entry, error) {
	if g.bypasses(key, false) {
		return Entry{}, ErrBypassed
	}
	bounded, cancel := g.bound(ctx, 1, 0, 0)
	defer cancel()
	e, err := r.Read(bounded, key)
	if err != nil {
		g.note(ctx, key, false, err)
	}
	return e, err
}

// ReadMany is that of r, under the guard.
func (g *Guard) ReadMany(ctx context.Context, r Reader, keys []string) []Outcome {
	outcomes := make([]Outcome, len(keys))
	asked := make([]string, 0, len(keys))
	positions := make([]int, 0, len(keys))
	for i, key := range keys {
		if g.bypasses(key, false) {
			outcomes[i].Err = ErrBypassed
			continue
		}
		asked = append(asked, key)
		positions = append(positions, i)
	}
	bounded, cancel := g.bound(ctx, len(asked), 0, 0)
	defer cancel()
	for n, o := range r.ReadMany(bounded, asked) {
		outcomes[positions[n]] = o
		if o.Err != nil {
			g.note(ctx, asked[n], false, o.Err)
		}
	}
	return outcomes
}

// bound returns the context of a step that has so many keys and bytes, and that waits on purpose.
func (g *Guard) bound(ctx context.Context, keys, bytes int, wait time.Duration) (context.Context, context.CancelFunc) {
	if g == nil {
		return ctx, func() {}
	}
	batches := time.Duration(1 + keys/op.MaxKeys)
	return context.WithTimeout(ctx, batches*g.timeout+time.Duration(bytes)*byteTime+wait)
}

func (g *Guard) bypasses(key string, writes bool) bool {
	if g == nil || g.count.Load() == 0 {
		return false
	}
	group := g.cluster.groupOf(key)
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.outages[outage{group, false}] || writes && g.outages[outage{group, true}]
}

// note takes the error of a request. ctx is that of the caller. If that has ended first, the outage is only suspected. Without a probe,
// callers with less time than the guard would fail as long as it lasts.
func (g *Guard) note(ctx context.Context, key string, writes bool, err error) {
	if g == nil || !IsOutage(err) {
		return
	}
	o := outage{g.cluster.groupOf(key), writes}
	suspected := ctx.Err() != nil
	g.mu.Lock()
	defer g.mu.Unlock()
	open, probed := g.outages[o]
	if g.ctx.Err() != nil {
		return
	}
	g.outages[o] = open || !suspected
	if !probed {
		g.count.Add(1)
		g.probes.Go(func() { g.probe(o, key) })
	}
}

// probe ends an outage when the group answers. If the outage was only suspected, it begins with the first probe that fails.
func (g *Guard) probe(o outage, key string) {
	var request op.Op = op.Stat{Key: []byte(key)}
	if o.writes {
		request = op.RenewLoads{Keys: [][]byte{[]byte(key)}, Owner: rand.Uint64() | 1}
	}
	timeout := g.timeout
	for failed := 0; ; failed++ {
		ctx, cancel := context.WithTimeout(g.ctx, timeout)
		_, err := g.cluster.do(ctx, request, op.Fresh)
		cancel()
		if !IsOutage(err) {
			break
		}
		g.mu.Lock()
		g.outages[o] = true
		g.mu.Unlock()
		closed := g.cluster.Caller.Pause(g.ctx, failed)
		if closed != nil {
			break
		}
		timeout = max(g.timeout, g.cluster.Caller.RequestTimeout()) // enough to get past a silent node
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.outages, o)
	g.count.Add(-1)
}
