// Package eventloop serves many connections on a few goroutines. That saves each request a goroutine switch, and a read that finds nothing.
//
// A connection keeps its own goroutine for everything that may block. That goroutine lends the connection to a loop, and sleeps until it
// gets it back. So only one goroutine uses a connection at a time.
package eventloop

import (
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Handler is a connection as a loop sees it.
type Handler interface {
	// Serve does what it can without blocking. readable says that bytes have arrived, which is reported only once. The loop gives the
	// connection back unless keep is true.
	Serve(readable bool) (keep bool)
	// Prefetch is called shortly before Serve, while the connection may be in use elsewhere.
	Prefetch()
	// Renew is called after each term, and never during Serve. It reports whether the loan lasts for another one.
	Renew() bool
}

// Pool is a fixed number of loops. Each one starts with its first loan.
type Pool struct {
	loops []loop
	loans atomic.Uint32
}

// NewPool returns a pool of n loops, at least one. It must be closed.
func NewPool(n int) *Pool { return &Pool{loops: make([]loop, max(n, 1))} }

// Close ends the loops. No connection may be lent any more.
func (p *Pool) Close() {
	for i := range p.loops {
		p.loops[i].close()
	}
}

// Loan lends one connection to a loop, as often as its owner likes.
type Loan struct {
	loop     *loop
	handler  Handler
	socket   syscall.RawConn
	returned chan struct{} // holds a token once the loop has given the connection back

	mu   sync.Mutex // held while the loop serves
	lent bool
}

// Init prepares the loan of a socket.
func (l *Loan) Init(pool *Pool, socket syscall.RawConn, handler Handler) {
	l.loop = &pool.loops[pool.loans.Add(1)%uint32(len(pool.loops))]
	l.handler = handler
	l.socket = socket
	l.returned = make(chan struct{}, 1)
}

// Run lends the connection until its handler gives it back, its peer hangs up, recall is closed, or a term is not renewed. The handler is
// not running when Run returns. After an error, it has not run at all.
func (l *Loan) Run(term time.Duration, recall <-chan struct{}) (expired bool, err error) {
	l.setLent(true)
	defer l.setLent(false)
	fd, err := l.loop.add(l)
	if err != nil {
		return false, err
	}
	defer l.loop.remove(l, fd)
	terms := time.NewTicker(term)
	defer terms.Stop()
	for !expired {
		select {
		case <-l.returned:
			return false, nil
		case <-recall:
			return false, nil
		case <-terms.C:
			expired = l.endTerm()
		}
	}
	return true, nil
}

func (l *Loan) endTerm() (expired bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.lent { // it has just been given back
		return false
	}
	l.lent = l.handler.Renew()
	return !l.lent
}

func (l *Loan) setLent(lent bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lent = lent
	select {
	case <-l.returned: // of an earlier Run
	default:
	}
}

// Wake lets the loop call the handler soon, if the connection is lent then. It does not block.
func (l *Loan) Wake() { l.loop.wake(l) }

func (l *Loan) serve(e event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.lent {
		return
	}
	keep := !e.hungUp && l.handler.Serve(e.readable)
	if !keep {
		l.lent = false
		l.returned <- struct{}{}
	}
}
