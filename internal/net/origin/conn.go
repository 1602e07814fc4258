package origin

import (
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/net/stream"
)

// This file tells a client that has given up from one that writes and closes at once, as nc does. Only the first one has waited before its
// close. The kernel knows when the close arrived, even if the process was stalled.

const (
	// minSilence between the last request and the close is a timeout.
	minSilence = 80 * time.Millisecond
	// minDelay applies if bytes arrived until the close: further requests, the goodbye of TLS, or the rest of a request that the node had
	// stopped reading. The client has timed out if the node had kept it waiting for so long.
	minDelay = 250 * time.Millisecond
	// byteTime is how long the node may need for each byte of a request, without keeping its client waiting.
	byteTime = 10 * time.Nanosecond
	// recently is how long after a reply no client can have timed out. So a busy connection needs no system call.
	recently = 25 * time.Millisecond
)

// Socket is what a [Conn] needs from a stream.Socket.
type Socket interface {
	io.Reader
	Traffic() (_ stream.Traffic, known bool)
	Ending() bool
	HungUp() bool
}

type closeState uint32

const (
	open closeState = iota
	closedAtOnce
	gaveUp
)

// Conn is the origin of one connection's writes. The front reads through it, and reports its progress. Any goroutine may use it.
type Conn struct {
	socket Socket
	opened time.Time   // all other times count from here
	probe  *time.Timer // looks for the close soon after each read; nil if the kernel knows its time

	state    atomic.Uint32 // a closeState; it changes once
	answered atomic.Int64  // when the last request was answered

	mu        sync.Mutex
	idle      bool          // nothing was read since the node began to wait for a request
	firstRead time.Duration // after that wait
	lastRead  time.Duration
	arrived   time.Duration // when the bytes that were read had arrived, at the latest
	reads     uint32
	held      time.Duration // since when the node keeps the client waiting; moved forward by the time that the node waited for the client
	endured   time.Duration // how long the client has waited for its last reply
}

// NewConn returns the origin of a new connection.
func NewConn(s Socket) *Conn {
	c := &Conn{socket: s, opened: time.Now(), idle: true}
	c.answered.Store(int64(-recently))
	_, known := s.Traffic()
	if !known {
		c.probe = time.AfterFunc(time.Hour, c.lookForClose)
		c.probe.Stop()
	}
	return c
}

func (c *Conn) now() time.Duration { return time.Since(c.opened) }

// Read reads from the socket.
func (c *Conn) Read(p []byte) (int, error) {
	began := c.now()
	n, err := c.socket.Read(p)
	if n > 0 {
		ended := c.now()
		c.mu.Lock()
		c.held += ended - began + time.Duration(n)*byteTime
		c.noteReadLocked(ended)
		c.mu.Unlock()
	}
	return n, err
}

// NoteRead notes that an event loop has read new requests from the socket.
func (c *Conn) NoteRead(at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = at.Sub(c.opened)
	c.idle = true
	c.noteReadLocked(c.held)
}

func (c *Conn) noteReadLocked(at time.Duration) {
	if c.idle {
		c.idle = false
		c.firstRead = at
	}
	c.lastRead = at
	c.arrived = at
	c.reads++
	if c.probe != nil {
		c.probe.Reset(recently)
	}
}

// NoteIdle notes that the node begins to wait for a new request.
func (c *Conn) NoteIdle() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = c.now()
	c.idle = true
}

// NoteAnswered notes that a request has ended. Call it before the reply is sent, whose acknowledgement would hide the time of the close.
func (c *Conn) NoteAnswered() {
	now := c.now()
	c.refresh(now)
	c.answered.Store(int64(now))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endured = max(now-c.held, 0)
	c.held = now
	c.idle = true
}

// NoteDisconnected notes that the node has ended the connection. A client that was waiting continues on another one.
func (c *Conn) NoteDisconnected() { c.state.CompareAndSwap(uint32(open), uint32(gaveUp)) }

// Check refuses all writes of a client that has given up.
func (c *Conn) Check(Attempt) Verdict {
	c.refresh(c.now())
	if closeState(c.state.Load()) == gaveUp {
		return Abandoned
	}
	return Proceed
}

func (c *Conn) refresh(now time.Duration) {
	if now-time.Duration(c.answered.Load()) >= recently {
		c.lookForClose()
	}
}

func (c *Conn) lookForClose() {
	if closeState(c.state.Load()) != open {
		return
	}
	asked := c.now()
	traffic, known := c.socket.Traffic()
	if known && traffic.Secured {
		c.noteArrival(asked, traffic)
	}
	if !known {
		traffic = stream.Traffic{Ended: c.socket.Ending(), Sent: c.now()}
	}
	if !traffic.Ended {
		return
	}
	state := closedAtOnce
	if c.waitedBeforeClose(traffic) {
		state = gaveUp
	}
	c.state.CompareAndSwap(uint32(open), uint32(state))
}

// noteArrival keeps the kernel's time of the last request, which the goodbye of TLS will replace. A stalled node reads much later.
func (c *Conn) noteArrival(asked time.Duration, t stream.Traffic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lastRead <= asked {
		c.arrived = min(c.arrived, c.now()-t.Received)
	}
}

func (c *Conn) waitedBeforeClose(t stream.Traffic) bool {
	now := c.now()
	allRead := c.socket.HungUp()
	c.mu.Lock()
	defer c.mu.Unlock()
	closed := now - t.End
	lastReply := now - t.Sent + t.RoundTrip
	lastRequest := now - t.Received
	if allRead {
		lastRequest = min(lastRequest, c.arrived)
	}
	if closed-max(lastRequest, lastReply) >= minSilence {
		return true
	}

	waitingSince := max(c.held, lastReply)
	stalled := c.firstRead-closed >= recently
	if stalled && (t.Secured || t.Segments > c.reads) { // the kernel knows only when the last of several segments arrived
		waitingSince = lastReply
	}
	return closed-waitingSince >= minDelay+c.endured // a bulk load on a slow disk waits for each commit
}

// lastReadTime returns when the node has accepted the newest request.
func (c *Conn) lastReadTime() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.opened.Add(c.lastRead)
}
