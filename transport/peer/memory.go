package peer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"syscall"
	"time"
)

// Fabric is a network in memory for simulations. [Network] runs on it as on TCP, also under
// testing/synctest. Connections between nodes can be cut, healed and reset. A node's line can be slow, narrow or lossy, see memory_line.go.
//
// A cut loses all packets: writes succeed until the buffer of the sender is full, nothing arrives,
// dialling hangs, and nobody gets an error. If the connection still lives when the cut is healed,
// everything that was written arrives.
type Fabric struct {
	mu         sync.Mutex
	listeners  map[string]*memoryListener // of all nodes that ever were; nil for those that have stopped
	conns      map[*memoryConn]struct{}
	faults     map[route]fault
	delay      time.Duration            // one way
	nodeDelays map[string]time.Duration // one way, on top of delay
	lines      map[string]*line         // of the nodes whose line is or was bad
	dice       *rand.Rand               // for losses
	changed    chan struct{}            // closed, and replaced, when listeners or faults change
}

// route is one direction between two nodes.
type route struct{ from, to string }

// fault is what happens on a route. A cut hides a refusal.
type fault int

const (
	noFault fault = iota
	refuses       // dialling is refused
	cutOff        // nothing arrives
)

// NewFabric returns a Fabric without nodes.
func NewFabric() *Fabric {
	return &Fabric{
		listeners:  make(map[string]*memoryListener),
		conns:      make(map[*memoryConn]struct{}),
		faults:     make(map[route]fault),
		nodeDelays: make(map[string]time.Duration),
		lines:      make(map[string]*line),
		dice:       rand.New(rand.NewPCG(1, 1)),
		changed:    make(chan struct{}),
	}
}

// Network starts the node cfg.Self.Node on the fabric. It sets Listener. A node's address is its id, and known if cfg.Address is nil.
func (f *Fabric) Network(cfg Config) (*Network, error) {
	node := cfg.Self.Node
	l, err := f.listen(node)
	if err != nil {
		return nil, err
	}
	cfg.Listener = l
	if cfg.Address == nil {
		cfg.Address = func(node string) (string, bool) { return node, true }
	}
	cfg.dial = func(ctx context.Context, _, addr string) (net.Conn, error) { return f.dial(ctx, node, addr) }
	n, err := New(cfg)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return n, nil
}

// SetDelay makes the bytes that are written from now on take that long to arrive. They keep their order. Dialling takes no time.
func (f *Fabric) SetDelay(oneWay time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.delay = oneWay
}

// SetNodeDelay is SetDelay for the connections of one node. The delays add up.
func (f *Fabric) SetNodeDelay(node string, oneWay time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.nodeDelays[node] = oneWay
}

// Cut cuts the connection between two nodes, in both directions.
func (f *Fabric) Cut(a, b string) { f.set(cutOff, route{a, b}, route{b, a}) }

// CutOneWay loses everything that from sends to to.
func (f *Fabric) CutOneWay(from, to string) { f.set(cutOff, route{from, to}) }

// Refuse refuses all new connections from from to to, as a firewall does, or a host on which nobody
// listens. Open connections stay.
func (f *Fabric) Refuse(from, to string) { f.set(refuses, route{from, to}) }

// Isolate cuts a node off from all others.
func (f *Fabric) Isolate(node string) {
	f.mu.Lock()
	var routes []route
	for other := range f.listeners {
		if other != node {
			routes = append(routes, route{node, other}, route{other, node})
		}
	}
	f.mu.Unlock()
	f.set(cutOff, routes...)
}

// Heal undoes Cut, CutOneWay and Refuse between two nodes.
func (f *Fabric) Heal(a, b string) { f.set(noFault, route{a, b}, route{b, a}) }

// HealAll undoes all cuts, refusals, losses and limits. Delays stay.
func (f *Fabric) HealAll() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.faults)
	clear(f.lines)
	f.changeLocked()
}

// Reset breaks all connections between two nodes. Both ends get an error at once. Cuts stay.
func (f *Fabric) Reset(a, b string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for c := range f.conns {
		if c.in.route == (route{a, b}) || c.in.route == (route{b, a}) {
			c.in.reset, c.out.reset = true, true
			c.wakeLocked()
		}
	}
}

func (f *Fabric) set(what fault, routes ...route) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range routes {
		if what == noFault {
			delete(f.faults, r)
		} else {
			f.faults[r] = max(f.faults[r], what)
		}
	}
	f.changeLocked()
}

func (f *Fabric) changeLocked() {
	close(f.changed)
	f.changed = make(chan struct{})
	for c := range f.conns {
		c.wakeLocked()
	}
}

func (f *Fabric) listen(node string) (*memoryListener, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.listeners[node] != nil {
		return nil, fmt.Errorf("listening as node %q: %w", node, syscall.EADDRINUSE)
	}
	l := &memoryListener{fabric: f, node: node, wake: sync.NewCond(&f.mu)}
	f.listeners[node] = l
	f.changeLocked()
	return l, nil
}

// dial connects two nodes. Across a cut it hangs until ctx ends.
func (f *Fabric) dial(ctx context.Context, from, to string) (net.Conn, error) {
	for {
		f.mu.Lock()
		if f.faults[route{from, to}] != cutOff && f.faults[route{to, from}] != cutOff {
			defer f.mu.Unlock()
			l := f.listeners[to]
			if l == nil || f.faults[route{from, to}] == refuses {
				return nil, fmt.Errorf("dialling %q: %w", to, syscall.ECONNREFUSED)
			}
			return l.connectLocked(from), nil
		}
		changed := f.changed
		f.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, fmt.Errorf("dialling %q: %w", to, context.Cause(ctx))
		}
	}
}

// memoryListener accepts a node's connections.
type memoryListener struct {
	fabric  *Fabric
	node    string
	wake    *sync.Cond // on fabric.mu
	backlog []*memoryConn
	closed  bool
}

func (l *memoryListener) connectLocked(from string) *memoryConn {
	there, back := newMemoryPipe(l.fabric, route{from, l.node}), newMemoryPipe(l.fabric, route{l.node, from})
	dialled := &memoryConn{fabric: l.fabric, in: back, out: there}
	accepted := &memoryConn{fabric: l.fabric, in: there, out: back}
	l.fabric.conns[dialled], l.fabric.conns[accepted] = struct{}{}, struct{}{}
	l.backlog = append(l.backlog, accepted)
	l.wake.Signal()
	return dialled
}

func (l *memoryListener) Accept() (net.Conn, error) {
	l.fabric.mu.Lock()
	defer l.fabric.mu.Unlock()
	for len(l.backlog) == 0 && !l.closed {
		l.wake.Wait()
	}
	if l.closed {
		return nil, net.ErrClosed
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

func (l *memoryListener) Close() error {
	l.fabric.mu.Lock()
	defer l.fabric.mu.Unlock()
	if l.closed {
		return net.ErrClosed
	}
	l.closed = true
	for _, c := range l.backlog {
		c.closeLocked()
	}
	l.backlog = nil
	l.fabric.listeners[l.node] = nil
	l.fabric.changeLocked()
	l.wake.Broadcast()
	return nil
}

func (l *memoryListener) Addr() net.Addr { return memoryAddr(l.node) }

// memoryAddr is a node's id.
type memoryAddr string

func (a memoryAddr) Network() string { return "memory" }
func (a memoryAddr) String() string  { return string(a) }
