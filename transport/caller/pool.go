package caller

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// The connections of a client to one node.

// probeEvery is how often to ping a connection while calls wait for it.
const probeEvery = time.Second

// pool holds the connections to one node. Each connection has a goroutine, which dials it, checks
// it, and removes it when it breaks.
type pool struct {
	all  *connections // of the caller
	id   string       // of the node
	ctx  context.Context
	stop context.CancelFunc
	wg   sync.WaitGroup
	live atomic.Pointer[[]Conn] // replaced under mu, never changed

	mu       sync.Mutex
	address  string
	dial     *dial // in progress, or nil
	failures int   // number of failed dials and probes since the last success
	retryAt  time.Time
	lastErr  error
	closed   bool
}

// dial is one attempt to add a connection. conn and err are set before done closes.
type dial struct {
	done chan struct{}
	conn Conn
	err  error
}

func newPool(all *connections, id, address string) *pool {
	p := &pool{all: all, id: id, address: address}
	p.ctx, p.stop = context.WithCancel(context.Background())
	p.live.Store(new([]Conn))
	return p
}

func (p *pool) name() string { return p.id }

// ask sends a request with the next write of a connection, or else on the one with the fewest waiting calls.
func (p *pool) ask(ctx context.Context, until time.Time, a *call) (op.Result, error) {
	conn, enough := p.leastPending()
	if enough {
		conn = cmp.Or(p.joinable(), conn)
	} else {
		var err error
		waiting, cancel := context.WithDeadline(ctx, until) // its timer is only needed here
		conn, err = p.take(waiting)
		cancel()
		if err != nil {
			return op.Result{}, err
		}
	}
	return conn.DoUntil(ctx, until, &a.req)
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

// load returns the number of calls that wait for the node. Without a connection, ready is false,
// and load dials in the background.
func (p *pool) load() (waiting int, ready bool) {
	conns := *p.live.Load()
	for _, c := range conns {
		waiting += c.Pending()
	}
	if len(conns) == 0 {
		p.grow()
	}
	return waiting, len(conns) > 0
}

func (p *pool) connected() bool { return len(*p.live.Load()) > 0 }

// lost reports whether there is no connection, and the last attempt to dial has failed.
func (p *pool) lost() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.connected() && p.lastErr != nil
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

// run dials. If that succeeds, it keeps the connection until its end.
func (p *pool) run(d *dial, address string) {
	conn, err := p.all.connect(p.ctx, address, p.id)
	p.mu.Lock()
	p.dial = nil
	d.conn, d.err = conn, err
	if err != nil {
		p.failLocked(err)
	} else {
		p.addLocked(conn)
	}
	p.mu.Unlock()
	close(d.done)
	if err != nil {
		p.all.refreshSoon()
		return
	}
	p.keep(conn)
}

// keep keeps c until it breaks or the pool closes. While requests wait for answers, it probes the
// node. If the node does not answer, c gets no further calls, and is closed when its calls have
// ended. To close it at once would make their outcomes unknown, although the node may only be slow.
func (p *pool) keep(c Conn) {
	defer c.Close()
	defer p.remove(c)
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	for dying := false; ; {
		select {
		case <-c.Done():
			return
		case <-p.ctx.Done():
			return
		case <-tick.C:
		}
		if dying && c.Awaited() == 0 {
			return
		}
		if dying || c.Pending() == 0 {
			continue
		}
		if err := p.all.probe(p.ctx, c); err != nil {
			dying = true
			p.remove(c)
			p.fail(err)
		}
	}
}

// adopt adds a connection that was dialled elsewhere. It returns false if there is no place for it.
func (p *pool) adopt(c Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(*p.live.Load()) >= p.all.cfg.ConnsPerNode {
		return false
	}
	p.addLocked(c)
	p.wg.Go(func() { p.keep(c) })
	return true
}

func (p *pool) addLocked(c Conn) {
	p.failures, p.retryAt, p.lastErr = 0, time.Time{}, nil
	p.live.Store(new(append(slices.Clone(*p.live.Load()), c)))
}

func (p *pool) fail(err error) {
	p.mu.Lock()
	p.failLocked(err)
	p.mu.Unlock()
}

func (p *pool) failLocked(err error) {
	p.lastErr = err
	p.retryAt = time.Now().Add(p.all.cfg.Backoff.After(p.failures))
	p.failures++
}

func (p *pool) remove(c Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	conns := slices.DeleteFunc(slices.Clone(*p.live.Load()), func(o Conn) bool { return o == c })
	p.live.Store(&conns)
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
