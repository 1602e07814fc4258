package httpapi

import (
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/net/stream"
)

// socket carries the bytes of a client. It shows the memory budget how fast the client sends and reads.
type socket struct {
	*stream.Socket
	origin       *origin.Conn
	account      *budget.Account
	writeTimeout time.Duration
	writing      atomic.Bool // a write waits for the client
}

func newSocket(conn net.Conn, writeTimeout time.Duration) *socket {
	s := &socket{Socket: stream.NewSocket(conn), writeTimeout: writeTimeout}
	s.origin = origin.NewConn(s.Socket)
	return s
}

func (s *socket) Read(p []byte) (int, error) {
	n, err := s.origin.Read(p)
	s.account.Progress(n)
	return n, err
}

// Write sets a deadline only if it must wait.
func (s *socket) Write(p []byte) (written int, err error) {
	written = s.WriteNow(p[:min(len(p), stream.WriteStep)])
	s.account.Progress(written)
	if written == len(p) {
		return written, nil
	}
	s.writing.Store(true)
	defer s.writing.Store(false)
	if err := s.SetWriteDeadline(time.Now().Add(s.writeTimeout)); err != nil {
		return written, err
	}
	for part := range slices.Chunk(p[written:], stream.WriteStep) {
		n, err := s.Conn.Write(part)
		written += n
		s.account.Progress(n)
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
