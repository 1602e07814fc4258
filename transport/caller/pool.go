package caller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// The connections of a client to one node.

// pool holds the connections to one node. Each connection has a goroutine, which dials it, checks
// it, and removes it when it breaks.
type pool struct {
	all  *connections // of the caller
	id   string       // of the node
	ctx  context.Context
	stop context.CancelFunc
	wg   sync.WaitGroup
	live atomic.Pointer[[]Conn] // replaced under mu, never changed

	canRelay   atomic.Bool               // by the node's last greeting
	silentFrom atomic.Pointer[time.Time] // when the node counts as silent, unless it answers before; nil: it is not suspected
	probeNow   tasks.Signal

	mu       sync.Mutex
	address  string
	dial     *dial // in progress, or nil
	failures int   // number of failed dials and probes since the last success
	retryAt  time.Time
	lastErr  error
	closed   bool
	// answering has a context for each live connection. It ends when a probe gets no answer.
	answering map[Conn]context.Context
}

// dial is one attempt to add a connection. conn and err are set before done closes.
type dial struct {
	done chan struct{}
	conn Conn
	err  error
}

func newPool(all *connections, id, address string) *pool {
	p := &pool{all: all, id: id, address: address, probeNow: tasks.NewSignal(), answering: map[Conn]context.Context{}}
	p.ctx, p.stop = context.WithCancel(context.Background())
	p.live.Store(new([]Conn))
	return p
}

func (p *pool) name() string { return p.id }

func (p *pool) relays() bool { return p.canRelay.Load() }

// ask sends a call's request, and learns from the result whether the node answers.
func (p *pool) ask(ctx context.Context, until time.Time, a *call) (op.Result, error) {
	if p.isSilent() && a.hasOtherNodes() {
		p.load() // dials if no connection is left to probe
		return op.Result{}, errSilent(p.id, nil)
	}
	res, err := p.send(ctx, until, a)
	switch {
	case err == nil:
		p.trust()
	case !errors.Is(err, context.DeadlineExceeded):
	case !a.waits() || ctx.Err() == nil: // a wait may outlast its caller's deadline on purpose
		p.suspect(p.all.cfg.AttemptTimeout / probeShare)
	}
	return res, err
}

func (p *pool) send(ctx context.Context, until time.Time, a *call) (op.Result, error) {
	conn, err := p.choose(ctx, until)
	if err != nil {
		return op.Result{}, err
	}
	a.req.Relay = a.req.Relay && p.relays() // the node may have started again, with an older release
	switch {
	case a.repeatable && !a.waits(), !a.hasOtherNodes():
	case a.waits(), spans(a.req.Op):
		return p.sendWhileAnswering(ctx, until, conn, a)
	case a.group == a.table.meta:
		return p.sendAfterProbe(ctx, until, conn, a)
	}
	return conn.DoUntil(ctx, until, &a.req)
}

// choose returns a connection that is about to write, or else the one with the fewest waiting calls.
func (p *pool) choose(ctx context.Context, until time.Time) (Conn, error) {
	conn, enough := p.leastPending()
	if enough {
		return cmp.Or(p.joinable(), conn), nil
	}
	ctx, cancel := context.WithDeadline(ctx, until) // its timer is only needed here
	defer cancel()
	return p.take(ctx)
}

// joinable returns a connection that is about to write, or nil. In a large cluster, a node gets few requests at a time, and system calls
// are their largest cost on both sides.
func (p *pool) joinable() Conn {
	for _, c := range *p.live.Load() {
		if c.Joinable() {
			return c
		}
	}
	return nil
}

// take returns the connection with the fewest waiting calls. If the node cannot be reached, it
// returns an error at once, and dials in the background.
func (p *pool) take(ctx context.Context) (Conn, error) {
	best, d, err := p.grow()
	if best != nil {
		return best, nil
	}
	if err != nil {
		return nil, err
	}
	select {
	case <-d.done:
		return d.conn, d.err
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: waiting for a connection to node %s: %w", op.ErrUnavailable, p.id, ctx.Err())
	}
}

// load returns the number of calls that wait for the node. ready is false if the node is silent, or has no connection.
// In the latter case, load dials in the background.
func (p *pool) load() (waiting int, ready bool) {
	conns := *p.live.Load()
	for _, c := range conns {
		waiting += c.Pending()
	}
	if len(conns) == 0 {
		p.grow()
	}
	return waiting, len(conns) > 0 && !p.isSilent()
}

func (p *pool) connected() bool { return len(*p.live.Load()) > 0 }

// lost reports whether the node is silent, or has no connection after a failed dial.
func (p *pool) lost() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isSilent() || !p.connected() && p.lastErr != nil
}

// leastPending returns the connection with the fewest waiting calls, or nil. enough is true if no
// calls wait for it, or if no more connections are allowed.
func (p *pool) leastPending() (best Conn, enough bool) {
	conns := *p.live.Load()
	least := 0
	for _, c := range conns {
		if n := c.Pending(); best == nil || n < least {
			best, least = c, n
		}
	}
	return best, best != nil && least == 0 || len(conns) >= p.all.cfg.ConnsPerNode
}

// grow returns the best connection, and adds another one if that is useful. d is the dial in
// progress. If the last dial has failed, err is its error, and the caller should not wait for d.
// After a failure, grow waits before it dials again.
func (p *pool) grow() (best Conn, d *dial, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	best, enough := p.leastPending()
	switch {
	case enough:
		return best, nil, nil
	case p.closed:
		return nil, nil, ErrClosed
	case p.dial == nil && !time.Now().Before(p.retryAt):
		p.dial = &dial{done: make(chan struct{})}
		d, address := p.dial, p.address
		p.wg.Go(func() { p.run(d, address) })
	}
	return best, p.dial, p.lastErr
}

// run dials, and adds the connection.
func (p *pool) run(d *dial, address string) {
	conn, relays, err := p.all.connect(p.ctx, address, p.id)
	p.mu.Lock()
	p.dial = nil
	d.conn, d.err = conn, err
	if err != nil {
		p.failLocked(err)
	} else {
		p.addLocked(conn, relays)
	}
	p.mu.Unlock()
	close(d.done)
	if err != nil {
		p.all.refreshSoon()
	}
}

// adopt adds a connection that was dialled elsewhere. It returns false if there is no place for it.
func (p *pool) adopt(c Conn, relays bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(*p.live.Load()) >= p.all.cfg.ConnsPerNode {
		return false
	}
	p.addLocked(c, relays)
	return true
}

// addLocked adds a connection, and starts its goroutine.
func (p *pool) addLocked(c Conn, relays bool) {
	p.failures, p.retryAt, p.lastErr = 0, time.Time{}, nil
	p.canRelay.Store(relays)
	p.trust()
	answering, giveUp := context.WithCancel(context.Background())
	p.answering[c] = answering
	p.live.Store(new(append(slices.Clone(*p.live.Load()), c)))
	p.wg.Go(func() { p.keep(c, giveUp) })
}

func (p *pool) fail(err error) {
	p.mu.Lock()
	p.failLocked(err)
	p.mu.Unlock()
}

func (p *pool) failLocked(err error) {
	p.lastErr = err
	if !p.connected() {
		p.silentFrom.Store(nil) // from now on, calls get the error, which says more
	}
	p.retryAt = time.Now().Add(p.all.cfg.Backoff.After(p.failures))
	p.failures++
}

func (p *pool) remove(c Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	conns := slices.DeleteFunc(slices.Clone(*p.live.Load()), func(o Conn) bool { return o == c })
	p.live.Store(&conns)
	delete(p.answering, c)
}

// moveTo changes the address for later dials.
func (p *pool) moveTo(address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.address != address {
		p.address, p.retryAt = address, time.Time{}
	}
}

// close closes the connections and waits for the pool's goroutines.
func (p *pool) close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.stop()
	p.wg.Wait()
}
