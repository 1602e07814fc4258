package http1

import (
	"errors"
	"os"
	"sync"
	"time"
)

// watchDelay is how long a request runs before a goroutine looks for the end of its connection. Most requests are done by then.
const watchDelay = 10 * time.Millisecond

// watch reads ahead while a request is served, because only a read shows that the client has gone.
type watch struct {
	timer   *time.Timer
	started bool          // by Watch
	ended   chan struct{} // gets a value from each run of readAhead

	mu      sync.Mutex // orders the deadlines of both goroutines
	stopped bool
}

// Watch calls [Config.Gone] if the client closes the connection before Unwatch. The body must not be read meanwhile. A client that has
// sent more than its request is not watched.
func (c *Conn) Watch() {
	w := &c.watch
	if w.started || c.body.left != 0 {
		return
	}
	w.started = true
	if w.timer == nil {
		w.ended = make(chan struct{}, 1)
		w.timer = time.AfterFunc(watchDelay, c.readAhead)
		return
	}
	w.timer.Reset(watchDelay)
}

// Unwatch ends Watch, if that was called.
func (c *Conn) Unwatch() {
	w := &c.watch
	if !w.started {
		return
	}
	w.started = false
	inTime := w.timer.Stop()
	if inTime {
		return
	}
	w.mu.Lock()
	w.stopped = true
	_ = c.socket.SetReadDeadline(time.Unix(1, 0)) // if it fails, the socket is closed, which ends the read too
	w.mu.Unlock()
	<-w.ended
	w.stopped = false
}

func (c *Conn) readAhead() {
	w := &c.watch
	defer func() { w.ended <- struct{}{} }()
	w.mu.Lock()
	if !w.stopped {
		_ = c.socket.SetReadDeadline(time.Time{}) // the read gets the same error
	}
	w.mu.Unlock()
	_, err := c.in.Peek(1)
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		c.cfg.Gone()
	}
}
