package cacheaside

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport/caller"
)

// ErrBypassed is the error of a request that a [Guard] has not sent.
var ErrBypassed = op.Unavailable("the group of the key is down")

// IsOutage reports whether a request has got no answer.
func IsOutage(err error) bool {
	return errors.Is(err, op.ErrUnavailable) || errors.Is(err, op.ErrUnknownOutcome)
}

// Guard is a circuit breaker for each group. Once a group has been silent for too long, its requests fail at once, until a probe in the
// background succeeds. A group that only takes no writes still serves reads. A nil Guard lets all requests wait.
type Guard struct {
	cluster *Cluster
	timeout time.Duration
	ctx     context.Context // of the probes
	stop    context.CancelFunc
	probes  sync.WaitGroup

	mu       sync.Mutex
	circuits map[route]*circuit
}

// route is either the reads or the writes of a group.
type route struct {
	group  uint64
	writes bool
}

// circuit is the state of a route.
type circuit struct {
	route
	answers atomic.Uint64

	// The guard's mutex guards these.
	isOpen   bool // requests fail at once
	isProbed bool
}

const (
	// byteTime is how much longer a write may take for each byte of its values.
	byteTime = 100 * time.Nanosecond
	// silentTicks is in how many parts silence is counted. A process that stalls counts only one for that time.
	silentTicks = 10
)

// NewGuard returns a guard that lets a group be silent for so long.
func NewGuard(cluster *Cluster, timeout time.Duration) *Guard {
	g := &Guard{cluster: cluster, timeout: timeout, circuits: map[route]*circuit{}}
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

// triesPerGroup is how many keys FindsOutage tries for each group. If the prefix has a hash tag, all of them belong to one.
const triesPerGroup = 20

// FindsOutage reports whether any group is down. It asks each one that can have keys with a prefix, and takes as long as a write.
func (g *Guard) FindsOutage(ctx context.Context, prefix string) bool {
	if g.knowsOutage() {
		return true
	}
	keys := map[uint64]string{}
	for i := range triesPerGroup * len(g.cluster.Caller.Map().Groups) {
		key := prefix + strconv.Itoa(i)
		keys[g.cluster.groupOf(key)] = key
	}
	_ = g.Write(ctx, slices.Collect(maps.Values(keys)), 0, func(ctx context.Context, keys []string) error { // the circuits have the result
		return g.sendProbe(ctx, keys[0], true)
	})
	return g.knowsOutage()
}

func (g *Guard) knowsOutage() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range g.circuits {
		if c.isOpen {
			return true
		}
	}
	return false
}

// Write calls write for parts of keys, each of one group. So a group that is down delays no other one. bytes is the size of the values. The
// error is that of any part. Near caches forget the keys in any case.
func (g *Guard) Write(ctx context.Context, keys []string, bytes int, write func(ctx context.Context, keys []string) error) error {
	byGroup := map[uint64][]string{}
	for _, key := range keys {
		group := g.cluster.groupOf(key)
		byGroup[group] = append(byGroup[group], key)
	}
	errs := make([]error, len(byGroup))
	tasks.InParallel(slices.Collect(maps.Values(byGroup)), func(i int, ofGroup []string) {
		for part := range slices.Chunk(ofGroup, op.MaxKeys) {
			err := g.do(ctx, part[0], true, time.Duration(bytes)*byteTime, func(ctx context.Context) error { return write(ctx, part) })
			errs[i] = cmp.Or(errs[i], err)
			if err != nil {
				g.cluster.Wrote(part...)
			}
		}
	})
	return cmp.Or(errs...)
}

// do calls send, unless the group of key is down. grace is how long the request may take on purpose.
func (g *Guard) do(ctx context.Context, key string, writes bool, grace time.Duration, send func(context.Context) error) error {
	if g == nil {
		return send(ctx)
	}
	c, isDown := g.circuitOf(route{g.cluster.groupOf(key), writes})
	if isDown {
		return ErrBypassed
	}
	wasSilent, err := g.untilSilent(ctx, c, grace, send)
	if !IsOutage(err) {
		c.answers.Add(1)
	} else if !errors.Is(err, op.ErrLocked) && context.Cause(ctx) != errNewCaller {
		g.suspect(c, key, wasSilent)
	}
	return err
}

func (g *Guard) circuitOf(r route) (c *circuit, isDown bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	c = g.circuits[r]
	if c == nil {
		c = &circuit{route: r}
		g.circuits[r] = c
	}
	reads := g.circuits[route{group: r.group}]
	return c, c.isOpen || reads != nil && reads.isOpen
}

// errSilent ends the context of a request.
var errSilent = errors.New("the group is silent")

// untilSilent calls send, and ends it if the route answers no request for the guard's time. Otherwise the client's time limit holds.
func (g *Guard) untilSilent(ctx context.Context, c *circuit, grace time.Duration, send func(context.Context) error) (wasSilent bool, err error) {
	limit := grace + g.timeout + g.timeout/4
	if limit > g.cluster.Caller.RequestTimeout() {
		limited, stop := context.WithTimeout(ctx, limit)
		defer stop()
		ctx = limited
	}
	ctx, cancel := context.WithCancelCause(caller.OnLocked(ctx, func() { c.answers.Add(1) }))
	defer cancel(nil)
	watchdog := time.AfterFunc(grace+g.timeout/silentTicks, func() {
		g.awaitSilence(ctx, c)
		cancel(errSilent)
	})
	defer watchdog.Stop()
	err = send(ctx)
	if !IsOutage(err) || !errors.Is(context.Cause(ctx), errSilent) {
		return false, err
	}
	silence := op.Unavailable("group %d has not answered for %v: %v", c.group, g.timeout, err)
	if errors.Is(err, op.ErrUnknownOutcome) {
		silence.Kind = op.KindUnknown
	}
	return true, silence
}

// awaitSilence counts the ticks after the first one. It also returns when ctx ends.
func (g *Guard) awaitSilence(ctx context.Context, c *circuit) {
	seen := c.answers.Load()
	for silent := 1; silent < silentTicks && ctx.Err() == nil; silent++ {
		tasks.Pause(ctx, g.timeout/silentTicks)
		runtime.Gosched() // an answer may wait behind thousands of goroutines, and a timer does not
		answers := c.answers.Load()
		if answers != seen {
			seen = answers
			silent = 0
		}
	}
}

// suspect probes a route whose request has failed. Unless the route was silent, that may have been the request's own trouble, or a caller
// with less time than the guard. The probe then decides.
func (g *Guard) suspect(c *circuit, key string, wasSilent bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx.Err() != nil {
		return
	}
	c.isOpen = c.isOpen || wasSilent
	if !c.isProbed {
		c.isProbed = true
		g.probes.Go(func() { g.probe(c, key, wasSilent) })
	}
}

// probe returns when the route answers.
func (g *Guard) probe(c *circuit, key string, isOpen bool) {
	send := func(ctx context.Context) error { return g.sendProbe(ctx, key, c.writes) }
	for failed := 0; ; failed++ {
		grace := time.Duration(0)
		if isOpen { // enough to get past a silent node
			grace = max(0, g.cluster.Caller.RequestTimeout()-2*g.timeout)
		}
		seen := c.answers.Load()
		_, err := g.untilSilent(g.ctx, c, grace, send)
		if !IsOutage(err) || c.answers.Load() != seen {
			break
		}
		isOpen = true
		g.mu.Lock()
		c.isOpen = true
		g.mu.Unlock()
		closed := g.cluster.Caller.Pause(g.ctx, failed)
		if closed != nil {
			break
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	c.isOpen = false
	c.isProbed = false
}

// sendProbe sends a read or a write that changes nothing.
func (g *Guard) sendProbe(ctx context.Context, key string, writes bool) error {
	var request op.Op = op.Stat{Key: []byte(key)}
	if writes {
		request = op.RenewLoads{Keys: [][]byte{[]byte(key)}, Owner: rand.Uint64() | 1}
	}
	_, err := g.cluster.do(ctx, request, g.cluster.options(op.Fresh))
	return err
}
