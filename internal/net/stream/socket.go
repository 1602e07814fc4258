package stream

import (
	"io"
	"net"
	"syscall"
	"time"
)

// Socket is a connection that uses as few system calls as possible. One goroutine may read at a
// time, and one may write. For everything else, use its Conn.
type Socket struct {
	net.Conn
	raw     syscall.RawConn // nil: there is only Conn
	secured *Secured        // Conn, if it has TLS
	until   time.Time       // the read deadline

	reading, asking        transfer
	readingNow, writingNow attempt
}

// transfer is a way to carry bytes. Its function is made once: taking memory for it would
// cost as much as what it does.
type transfer struct {
	p   []byte
	n   int
	err error
	try func(fd uintptr) (done bool)
}

// attempt is a transfer that never waits, and so has no deadline.
type attempt struct {
	p   []byte
	n   int
	err error
	try func(fd uintptr)
}

func (x *attempt) run(raw syscall.RawConn, p []byte) (transferred int) {
	x.p = p
	err := raw.Control(x.try)
	x.p = nil
	if err != nil || x.err != nil {
		return 0
	}
	return x.n
}

// NewSocket returns conn as a socket.
func NewSocket(conn net.Conn) *Socket {
	s := &Socket{Conn: conn}
	if c, ok := conn.(*Secured); ok {
		s.secured = c
	} else if c, ok := conn.(syscall.Conn); ok && direct {
		if raw, err := c.SyscallConn(); err == nil {
			s.raw = raw
		}
	}
	s.reading.try = func(fd uintptr) bool {
		s.reading.n, s.reading.err = read(fd, s.reading.p)
		return s.reading.err != syscall.EAGAIN
	}
	s.readingNow.try = func(fd uintptr) { s.readingNow.n, s.readingNow.err = read(fd, s.readingNow.p) }
	s.writingNow.try = func(fd uintptr) { s.writingNow.n, s.writingNow.err = write(fd, s.writingNow.p) }
	s.asking.try = func(fd uintptr) bool {
		x := &s.asking
		if x.p == nil {
			return true // what came is there
		}
		x.n, x.err = write(fd, x.p)
		wrote := x.err == nil && x.n == len(x.p)
		x.p = nil
		return !wrote
	}
	return s
}

// Ask writes p as WriteNow does. If all of p was written, it waits until an answer arrives, or the
// read deadline passes. No answer may be on its way before. So there is no read that comes too
// early.
func (s *Socket) Ask(p []byte) (n int, err error) {
	if s.secured != nil {
		return s.secured.ask(p)
	}
	if s.raw == nil || len(p) == 0 {
		return 0, nil
	}
	x := &s.asking
	x.p, x.n, x.err = p, 0, nil
	err = s.raw.Read(x.try)
	x.p = nil
	return max(x.n, 0), err
}

// WaitAtMost sets the read deadline to timeout after now, or up to 1/32 later. It keeps a deadline
// that is good enough, because setting one costs much compared with a read. 0 means no deadline.
func (s *Socket) WaitAtMost(timeout time.Duration, now time.Time) error {
	if timeout == 0 {
		if s.until.IsZero() {
			return nil
		}
		return s.SetReadDeadline(time.Time{})
	}
	slack := timeout / 32
	if left := s.until.Sub(now); timeout <= left && left <= timeout+slack {
		return nil
	}
	return s.SetReadDeadline(now.Add(timeout + slack))
}

// SetReadDeadline sets the read deadline. No other call may do so at the same time.
func (s *Socket) SetReadDeadline(t time.Time) error {
	s.until = t
	return s.Conn.SetReadDeadline(t)
}

// Read reads what has arrived. It waits for at least one byte, until the read deadline.
func (s *Socket) Read(p []byte) (int, error) {
	if s.raw == nil || len(p) == 0 {
		return s.Conn.Read(p)
	}
	x := &s.reading
	x.p = p
	err := s.raw.Read(x.try)
	x.p = nil
	switch {
	case err != nil:
		return 0, err
	case x.err != nil:
		return 0, &net.OpError{Op: "read", Net: "tcp", Source: s.LocalAddr(), Addr: s.RemoteAddr(), Err: x.err}
	case x.n == 0:
		return 0, io.EOF
	}
	return x.n, nil
}

// WriteNow writes what the socket accepts without blocking, perhaps nothing, and returns how many
// bytes that was. An error shows at the next write.
func (s *Socket) WriteNow(p []byte) int {
	if s.secured != nil {
		return s.secured.WriteNow(p)
	}
	if s.raw == nil || len(p) == 0 {
		return 0
	}
	return s.writingNow.run(s.raw, p)
}

// Raw returns the system's socket, or nil if there is none. With TLS its bytes are encrypted, and see Hides.
func (s *Socket) Raw() syscall.RawConn {
	if s.secured != nil {
		return s.secured.wire.raw
	}
	return s.raw
}

// Hides reports whether bytes wait in the buffers of TLS, where a poller of the Raw socket cannot see them.
func (s *Socket) Hides() bool { return s.secured != nil && s.secured.waiting() }

// ReadNow reads what has arrived, perhaps nothing. It needs a Raw socket. An error or the end of the stream shows at the next Read.
func (s *Socket) ReadNow(p []byte) int {
	if s.secured != nil {
		return s.secured.readNow(p)
	}
	return s.readingNow.run(s.raw, p)
}

// HungUp reports whether the peer has closed the connection, or its half of it, and nothing is left
// to read. It does not block, and may be called during a Read.
func (s *Socket) HungUp() bool {
	if s.secured != nil {
		return s.secured.HungUp()
	}
	n, err := s.peek(make([]byte, 1))
	return err == nil && n == 0 || err != nil && err != syscall.EAGAIN
}

// Ending is like HungUp, but on Linux it is also true if bytes are left to read.
func (s *Socket) Ending() (ending bool) {
	below := s
	if s.secured != nil {
		below = s.secured.wire.Socket
	}
	if below.raw != nil {
		_ = below.raw.Control(func(fd uintptr) { ending = shutDown(fd) }) // HungUp gets the same error
	}
	return ending || s.HungUp()
}

// Waiting reports whether a Read would return bytes at once. It must not be called during a Read.
func (s *Socket) Waiting() bool {
	if s.secured != nil {
		return s.secured.waiting()
	}
	if pipe, knows := s.Conn.(interface{ Waiting() bool }); knows {
		return pipe.Waiting()
	}
	n, _ := s.peek(make([]byte, 1))
	return n > 0
}

// peek copies the next bytes without taking them. The error is EAGAIN if none have arrived, or if nobody can tell.
func (s *Socket) peek(next []byte) (n int, err error) {
	if s.raw == nil {
		return 0, syscall.EAGAIN
	}
	if failed := s.raw.Control(func(fd uintptr) { n, err = peek(fd, next) }); failed != nil {
		return 0, failed
	}
	return n, err
}
