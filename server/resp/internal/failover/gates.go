package failover

import (
	"context"
	"sync"
)

// blockingGate lets commands block while it is open.
type blockingGate struct {
	lifetime context.Context // the gate stays closed after its end

	mu     sync.Mutex
	opened context.Context
	cancel context.CancelFunc
}

func (g *blockingGate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened == nil || g.opened.Err() != nil {
		g.opened, g.cancel = context.WithCancel(g.lifetime)
	}
}

func (g *blockingGate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cancel()
}

// dismiss ends the commands that block now.
func (g *blockingGate) dismiss() {
	g.close()
	g.open()
}

// whileOpen returns a context that ends when the gate closes.
func (g *blockingGate) whileOpen() context.Context {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.opened
}

// connGate lets the commands of one connection block while the port's gate is open, until it is closed for good.
type connGate struct {
	mu     sync.Mutex
	port   context.Context // from which opened is derived
	opened context.Context
	cancel context.CancelFunc
	closed bool
}

// whileOpen returns a context that ends with port, or when the gate closes.
func (g *connGate) whileOpen(port context.Context) context.Context {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.port != port { // the last one has ended
		g.port = port
		g.opened, g.cancel = context.WithCancel(port)
	}
	if g.closed {
		g.cancel()
	}
	return g.opened
}

func (g *connGate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
	if g.cancel != nil {
		g.cancel()
	}
}
