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

// Run lends the connection until its handler gives it back, its peer hangs up, recall is closed, or term has passed. The handler is not
// running when Run returns. After an error, it has not run at all.
func (l *Loan) Run(term time.Duration, recall <-chan struct{}) (expired bool, err error) {
	l.setLent(true)
	defer l.setLent(false)
	fd, err := l.loop.add(l)
	if err != nil {
		return false, err
	}
	defer l.loop.remove(l, fd)
	timer := time.NewTimer(term)
	defer timer.Stop()
	select {
	case <-l.returned:
	case <-recall:
	case <-timer.C:
		return true, nil
	}
	return false, nil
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
