package peer

import (
	"bufio"
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"

	secured "github.com/ringraft/ringraft/internal/net/stream"
)

// writePiece is how many bytes share one write deadline. So a large frame on a slow line only has
// to make progress.
const writePiece = 1 << 20

// readWaits is into how many waits the time limit of a read is divided. A pause of this process uses up only one, however long it is.
const readWaits = 4

// stream is a connection with a time limit for every read, and for every piece of a write. One
// goroutine reads, one writes.
type stream struct {
	net.Conn
	socket   *secured.Socket // Conn, with cheaper system calls
	reader   *bufio.Reader   // of what arrives
	member   bool            // both ends are members of one cluster
	dialled  string          // the address, if this node has opened the connection
	number   uint64          // of a quiet connection, chosen by the node that opens it
	patience time.Duration   // for a read or a piece of a write; set before it is shared
	until    time.Time       // if set, no deadline lies behind it; for the handshake
	opened   time.Time
	heard    atomic.Int64    // ns after opened at which something last arrived
	expired  atomic.Int32    // waits of Read since then
	traffic  *traffic        // never nil; set before it is shared
	ownQuiet atomic.Bool     // this node has opened it as a quiet connection
	life     context.Context // ends at Close
	end      context.CancelFunc
}

// traffic counts the bytes of some streams.
type traffic struct{ sent, received atomic.Int64 }

func newStream(c net.Conn, patience time.Duration) *stream {
	s := &stream{Conn: c, socket: secured.NewSocket(c), patience: patience, opened: time.Now(), traffic: new(traffic)}
	s.reader = bufio.NewReader(s)
	s.life, s.end = context.WithCancel(context.Background())
	return s
}

// admit notes that the other end is a member. Members send much, so they get a larger buffer.
func (s *stream) admit() { s.member, s.reader = true, bufio.NewReaderSize(s.reader, readStep) }

func (s *stream) deadline(wait time.Duration) time.Time {
	d := time.Now().Add(wait)
	if !s.until.IsZero() && s.until.Before(d) {
		return s.until
	}
	return d
}

func (s *stream) Read(b []byte) (n int, err error) {
	for range readWaits {
		if err := s.SetReadDeadline(s.deadline(s.patience / readWaits)); err != nil {
			return 0, err
		}
		n, err = s.socket.Read(b)
		if n > 0 {
			s.heard.Store(int64(time.Since(s.opened)))
			s.expired.Store(0)
			s.traffic.received.Add(int64(n))
		}
		if n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}
		s.expired.Add(1)
	}
	return n, err
}

func (s *stream) Write(b []byte) (int, error) {
	s.traffic.sent.Add(int64(len(b)))
	written := 0
	if _, tls := s.Conn.(*secured.Secured); !tls {
		written = s.socket.WriteNow(b[:min(len(b), writePiece)]) // usually all, and it needs no deadline
	}
	for written < len(b) {
		if err := s.SetWriteDeadline(s.deadline(s.patience)); err != nil {
			return written, err
		}
		n, err := s.Conn.Write(b[written:min(len(b), written+writePiece)])
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

func (s *stream) Close() error {
	s.end()
	return s.Conn.Close()
}

// quiet returns how long nothing has arrived.
func (s *stream) quiet() time.Duration {
	return time.Since(s.opened) - time.Duration(s.heard.Load())
}
