package http1

import (
	"bufio"
	"io"
	"time"
)

// readBuffer holds the head and the body of most requests, in bytes.
const readBuffer = 4 << 10

// Socket carries the bytes. Its Write must have a time limit of its own.
type Socket interface {
	io.ReadWriter
	SetReadDeadline(time.Time) error
	// WaitAtMost is SetReadDeadline, but may keep a deadline that is a little later.
	WaitAtMost(timeout time.Duration, now time.Time) error
}

// Config configures a [Conn]. All fields are required.
type Config struct {
	MaxHead  int // bytes of the request line and the headers
	MaxLines int // of them

	HeaderTimeout time.Duration // from a request's first byte to the end of its head. A new connection must begin within it, too
	BodyTimeout   time.Duration // from there to the end of its body
	IdleTimeout   time.Duration // between two requests

	// HeadGrew gets the size of a head that has not arrived at once, after each read.
	HeadGrew func(bytes int)
	// Gone is called if the client closes the connection during Watch. It runs on another goroutine.
	Gone func()
}

// Conn reads requests from a socket, and writes their answers.
type Conn struct {
	cfg    Config
	socket Socket
	in     *bufio.Reader
	served bool // a request has arrived
	broken bool // a write has failed
	watch  watch
	date   date

	// These describe the present request.
	head     head
	body     body
	headOnly bool // its method is HEAD
	chunks   bool // its client knows chunks
	last     bool // the connection ends after its answer
	headers  []byte
	out      []byte
}

// NewConn returns a connection on a socket. The caller closes that.
func NewConn(socket Socket, cfg Config) *Conn {
	c := &Conn{cfg: cfg, socket: socket}
	c.head.complete = true
	c.in = bufio.NewReaderSize(headReader{c}, readBuffer)
	c.body.conn = c
	return c
}

// EndAfterAnswer makes the present request the last one.
func (c *Conn) EndAfterAnswer() { c.last = true }

// Reusable reports whether another request may follow the one that was answered.
func (c *Conn) Reusable() bool { return !c.last }

// HasUnread reports whether the client may still be sending. A close would then reset the connection, and could destroy the answer.
func (c *Conn) HasUnread() bool {
	return !c.head.complete || c.head.refused || c.body.left != 0 || c.in.Buffered() > 0
}
