package peer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport/linkgauge"
)

// Pauses between attempts to connect: first 5–12 ms, then twice as long each time, at
// most 500 ms. After a connection that lasted for steadyAfter, the next attempt has no pause.
const (
	minPause    = 5 * time.Millisecond
	maxPause    = 500 * time.Millisecond
	steadyAfter = time.Second
	// seekFor is how long after a connection has ended the link tries the same IP address
	// again, instead of resolving the name: a name can have several addresses, of which one
	// may refuse while another is only silent.
	seekFor = 500 * time.Millisecond
	// forgetAfter is how long the address of a node must be unknown until its link ends.
	forgetAfter = 10 * time.Second
)

// link keeps a connection to one node, until the Network is closed or the node has left the cluster: then it has no address.
type link struct {
	net      *Network
	node     string
	presence presence
	origin   origin
	gauge    linkgauge.Gauge
	quiet    uint64 // the number of the quiet connection, or 0; guarded by net.mu
	// called gets a signal when the node opens a connection. It is back then, so the link need not pause.
	called tasks.Signal

	mu      sync.Mutex
	conn    *outbound     // nil while there is no connection
	changed chan struct{} // closed, and replaced, when an attempt to connect has ended
	lastErr error         // why there is no connection; nil before the first attempt has ended
}

func newLink(n *Network, node string) *link {
	l := &link{net: n, node: node, called: tasks.NewSignal(), changed: make(chan struct{})}
	l.presence.tell = func(gone bool) { n.tellDeparture(node, gone) }
	return l
}

// run connects, serves the connection until it ends, and starts again.
func (l *link) run() {
	ctx := l.net.ctx
	pause := minPause
	var ended place
	known := time.Now() // when the node had an address
	for {
		s, err := l.connect(ctx, ended)
		if !errors.Is(err, errNoAddress) {
			known = time.Now()
		} else if time.Since(known) >= forgetAfter {
			l.net.forget(l)
			l.down(err)
			return
		}
		switch {
		case err == nil:
			l.up(s)
			started := time.Now()
			l.down(l.serve(s))
			ended = place{}
			if s.stream.member { // the end of a stranger says nothing about the node
				ended = place{s.stream.RemoteAddr().String(), time.Now()}
			}
			if time.Since(started) >= steadyAfter {
				pause = 0
			}
		case errors.Is(err, errRefused):
			l.presence.refuse()
			ended = place{}
			l.down(err)
		default:
			l.origin.alternate(l.presence.isHeard())
			l.down(err)
		}
		var called tasks.Signal // nil after a connection: two nodes whose connections break at once must not wake each other
		if err != nil {
			called = l.called
		}
		select {
		case <-time.After(pause + rand.N(pause*3/2+1)):
			pause = min(max(2*pause, minPause), maxPause*2/5)
		case <-called:
			pause = minPause
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			l.down(errClosed)
			return
		}
	}
}

// serve runs a connection until it ends, with a quiet one beside it.
func (l *link) serve(s *outbound) error {
	if s.stream.member {
		ctx, cancel := context.WithCancel(l.net.ctx)
		defer cancel()
		l.net.wg.Go(func() { l.holdQuiet(ctx) })
	}
	return s.run()
}

// place is the address where a connection has ended, and the time. The zero place is none.
type place struct {
	addr string
	at   time.Time
}

// errRefused means that a connection has just ended, and its address refuses a new one. So nobody
// listens there, and the process has ended.
var errRefused = errors.New("the connection was refused")

var errNoAddress = errors.New("its address is not known")

// connect opens a connection, first to the address where the last one has ended.
func (l *link) connect(ctx context.Context, ended place) (*outbound, error) {
	var at string
	if time.Since(ended.at) < seekFor {
		at = ended.addr
	}
	s, err := l.net.open(ctx, l.node, at, forTraffic)
	if at != "" && errors.Is(err, syscall.ECONNREFUSED) {
		return nil, fmt.Errorf("%w: %w", errRefused, err)
	}
	if err != nil {
		return nil, err
	}
	return newOutbound(l, s), nil
}

// open dials a node and shakes hands. It uses the address of the node, unless addr is given. The
// caller must drop the connection.
func (n *Network) open(ctx context.Context, node, addr string, p purpose) (*stream, error) {
	if addr == "" {
		var ok bool
		addr, ok = n.addressOf(node)
		if !ok {
			return nil, fmt.Errorf("dialling node %q: %w", node, errNoAddress)
		}
	}
	dialling, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := n.cfg.dial(dialling, "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("dialling node %q: %w", node, err)
	}
	s := newStream(n.clientEnd(conn), n.cfg.silenceTimeout)
	s.traffic = &n.traffic
	s.dialled = addr
	if err := n.track(s); err != nil {
		return nil, err
	}
	keep := context.AfterFunc(ctx, func() { n.drop(s) })
	err = n.greet(s, node, p)
	kept := keep()
	if !kept {
		err = fmt.Errorf("greeting node %q: %w", node, context.Cause(ctx))
	}
	if err != nil {
		n.drop(s)
		return nil, err
	}
	return s, nil
}

// await returns the connection. If there is none, it waits for one, for patience and until ctx
// ends. For a node that is gone, it waits only if evenGone is true. During the first attempt to
// connect it always waits, so that the first vote of a node is not lost.
func (l *link) await(ctx context.Context, patience time.Duration, evenGone bool) (*outbound, error) {
	var expired <-chan time.Time // nil, which never comes, during the first attempt
	for {
		l.mu.Lock()
		s, err, changed := l.conn, l.lastErr, l.changed
		l.mu.Unlock()
		if s != nil {
			return s, nil
		}
		if err != nil && !evenGone && l.presence.isGone() {
			return nil, l.unreachable(err)
		}
		if err != nil && expired == nil {
			if patience == 0 || errors.Is(err, errClosed) {
				return nil, l.unreachable(err)
			}
			timer := time.NewTimer(patience)
			defer timer.Stop()
			expired = timer.C
		}
		select {
		case <-changed:
		case <-expired:
			return nil, l.unreachable(err)
		case <-l.net.ctx.Done():
			return nil, l.unreachable(errClosed)
		case <-ctx.Done():
			return nil, l.unreachable(context.Cause(ctx))
		}
	}
}

func (l *link) unreachable(reason error) error {
	return fmt.Errorf("%w to node %q: %w", errUnreachable, l.node, reason)
}

func (l *link) up(s *outbound) {
	l.set(s, nil)
	l.presence.reached()
	l.net.log.Debug("connected to peer", "peer", l.node, "member", s.stream.member)
}

// down notes that there is no connection. It logs the first failure after a success, and each new
// reason for which the other node refuses us.
func (l *link) down(err error) {
	before := l.set(nil, err)
	if l.net.ctx.Err() != nil {
		return
	}
	level := slog.LevelDebug
	var refused *refusedError
	switch {
	case errors.As(err, &refused) && (before == nil || before.Error() != err.Error()):
		level = slog.LevelError
	case before == nil:
		level = slog.LevelInfo
	}
	l.net.log.Log(context.Background(), level, "no connection to peer", "peer", l.node, "err", err)
}

// set returns the error that it replaces.
func (l *link) set(s *outbound, err error) (before error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before = l.lastErr
	l.conn, l.lastErr = s, err
	close(l.changed)
	l.changed = make(chan struct{})
	return before
}
