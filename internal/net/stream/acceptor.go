package stream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"
)

// LingerTimeout is how long a client has to close its end after a goodbye.
const LingerTimeout = time.Second

// Served is a connection that an [Acceptor] owns.
type Served interface {
	// Run serves the connection until it ends, and closes it.
	Run()
	// Drain ends the connection once it has answered what it has taken. GiveUp ends it without the
	// missing answers. Close ends it at once. They do not block.
	Drain()
	GiveUp()
	Close()
}

// Acceptor accepts connections and owns them: it runs each on a goroutine, ends them all, and waits
// for them. Set its fields before Serve.
type Acceptor struct {
	Listener net.Listener // the acceptor closes it
	Places   *Places      // for its connections
	Logger   *slog.Logger
	// New prepares a connection. It must not use the connection yet.
	New func(conn net.Conn) Served
	// Refuse tells a client that there is no place for it. It has 100 ms.
	Refuse func(conn net.Conn)
	// Pool has the places of these connections.
	Pool Pool
	// Overflow is called instead of New if Pool is full. It takes a place from another pool, or returns nil. It may be nil.
	Overflow func(conn net.Conn) (Served, Pool)

	wg sync.WaitGroup

	mu      sync.Mutex
	stopped bool // by the first Shutdown or Close
	conns   map[Served]struct{}
}

// Serve accepts connections. It returns nil after Shutdown or Close, or the error of the listener.
// Open connections are served after that, too. During a shortage, it returns up to a second late.
func (a *Acceptor) Serve() error {
	const maxPause = time.Second
	pause := time.Duration(0)
	var warnings Throttle // a shortage may come and go all the time
	for {
		conn, err := a.Listener.Accept()
		switch {
		case err == nil:
			pause = 0
			a.start(conn)
			continue
		case a.isStopped():
			return nil
		case !isShortage(err):
			return fmt.Errorf("accept connections: %w", err)
		}
		pause = min(max(2*pause, 5*time.Millisecond), maxPause)
		if warnings.Allow() {
			a.Logger.Warn("cannot accept client connections; raise ulimit -n", "err", err)
		}
		time.Sleep(pause)
	}
}

// isShortage reports whether accepting failed for want of something that comes back.
func isShortage(err error) bool {
	shortages := []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.ECONNABORTED}
	return slices.ContainsFunc(shortages, func(shortage error) bool { return errors.Is(err, shortage) })
}

// start serves conn on goroutines of its own, or refuses it.
func (a *Acceptor) start(conn net.Conn) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stopped {
		conn.Close()
		return
	}
	c, pool := a.admit(conn)
	if c == nil {
		a.refuse(conn)
		return
	}
	if a.conns == nil {
		a.conns = map[Served]struct{}{}
	}
	a.conns[c] = struct{}{}
	a.wg.Go(func() {
		defer a.Places.Leave(pool)
		c.Run()
		a.forget(c)
	})
}

// admit takes a place for conn. It returns nil if there is none.
func (a *Acceptor) admit(conn net.Conn) (Served, Pool) {
	placed := a.Places.Take(a.Pool)
	switch {
	case placed:
		return a.New(conn), a.Pool
	case a.Overflow != nil:
		return a.Overflow(conn)
	}
	return nil, a.Pool
}

// refuse tells a client that there is no place for it. A fresh socket takes the few
// bytes without blocking; the deadline is for listeners of another kind.
func (a *Acceptor) refuse(conn net.Conn) {
	defer conn.Close()
	if conn.SetWriteDeadline(time.Now().Add(100*time.Millisecond)) == nil {
		a.Refuse(conn)
	}
}

func (a *Acceptor) forget(c Served) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.conns, c)
}

func (a *Acceptor) isStopped() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.stopped
}

// Shutdown stops accepting connections, drains the open ones, and waits for them. If ctx ends
// first, it waits one second more, closes what is left, and returns the error of ctx.
func (a *Acceptor) Shutdown(ctx context.Context) error {
	closing := a.halt()
	for _, c := range a.Open() {
		c.Drain()
	}
	gone := make(chan struct{})
	go func() {
		a.wg.Wait()
		close(gone)
	}()
	select {
	case <-gone:
		return closing
	case <-ctx.Done():
	}
	for _, c := range a.Open() {
		c.GiveUp()
	}
	select {
	case <-gone:
	case <-time.After(LingerTimeout):
	}
	return errors.Join(ctx.Err(), closing, a.Close())
}

// Close closes the listener and all connections, and waits for their goroutines. It may be called
// again.
func (a *Acceptor) Close() error {
	err := a.halt()
	for _, c := range a.Open() {
		c.Close()
	}
	a.wg.Wait()
	return err
}

// halt stops accepting. After it no connection is added.
func (a *Acceptor) halt() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stopped {
		return nil
	}
	a.stopped = true
	return a.Listener.Close()
}

// Open returns the open connections.
func (a *Acceptor) Open() []Served {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Collect(maps.Keys(a.conns))
}

// Len returns the number of open connections.
func (a *Acceptor) Len() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.conns)
}

// Linger discards what the client still sends, until the client closes its end, or for limit. If the socket were
// closed with unread bytes, the system would reset the connection, and the client might lose the
// last message.
func Linger(conn net.Conn, limit time.Duration) {
	if half, ok := conn.(interface{ CloseWrite() error }); ok && half.CloseWrite() != nil {
		return
	}
	if conn.SetReadDeadline(time.Now().Add(limit)) == nil {
		_, _ = io.Copy(polite{}, conn) // ends by its deadline, if not by the client
	}
}

// polite throws away what it is given, and lets others use the processor each time: a client
// may send as fast as it can.
type polite struct{}

func (polite) Write(p []byte) (int, error) {
	runtime.Gosched()
	return len(p), nil
}
