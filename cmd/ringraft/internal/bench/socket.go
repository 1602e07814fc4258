package bench

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/ringraft/ringraft/internal/net/loadgen"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// readBuffer is the size of a connection's buffer of answers, in bytes.
const readBuffer = 64 << 10

// dialect is how requests and answers look on a connection. It belongs to one.
type dialect interface {
	// append appends the requests to b.
	append(b []byte, batch []loadgen.Request) []byte
	// readAll reads their answers and sets each Err. An error is why the connection
	// cannot be used on; requests whose answer had not come then keep their Err.
	readAll(r *bufio.Reader, batch []loadgen.Request) error
}

// Sockets is a store where each caller has its own connection, to the nodes in turn. A batch is one
// write. The next batch is sent when all its answers have arrived, as in redis-benchmark. A write
// is never repeated.
type Sockets struct {
	// TLS secures the connections, unless it is nil.
	TLS *tls.Config

	nodes   []string
	timeout time.Duration // for connecting, and, but for an eighth more, for a batch
	speak   func() dialect
	hello   [][]byte // commands for each new connection, each of which is answered with +OK
}

// Caller returns a caller with its own connection. It dials at the first batch, and again after a
// failure.
func (s *Sockets) Caller(n int) loadgen.Caller {
	return s.socketTo(s.nodes[n%len(s.nodes)])
}

func (s *Sockets) socketTo(node string) *socket {
	return &socket{node: node, store: s, dialect: s.speak()}
}

// HasOwnConnections implements [loadgen.Store].
func (s *Sockets) HasOwnConnections() bool { return true }

// Groups returns 1, because a connection does not know which group answers.
func (s *Sockets) Groups() int { return 1 }

// Group returns 0.
func (s *Sockets) Group([]byte) int { return 0 }

type socket struct {
	dialect
	node  string
	store *Sockets
	// oneOfMany says that its caller writes to other sockets before it reads.
	oneOfMany bool

	conn     *stream.Socket // nil before the first batch, and after a failure
	deadline time.Time      // the connection's
	in       *bufio.Reader
	out      []byte
}

var errUnanswered = errors.New("no answer yet")

func (s *socket) Do(ctx context.Context, batch []loadgen.Request) {
	s.send(ctx, batch)
	s.receive(batch)
}

// send writes a batch. If that fails, it ends the requests and the connection.
func (s *socket) send(ctx context.Context, batch []loadgen.Request) {
	if err := s.connect(ctx); err != nil {
		for i := range batch {
			batch[i].Err = err
		}
		return
	}
	for i := range batch {
		batch[i].Err = errUnanswered
	}
	if err := s.write(batch); err != nil {
		s.fail(batch, err)
	}
}

// receive reads the answers to the last send.
func (s *socket) receive(batch []loadgen.Request) {
	if s.conn == nil {
		return
	}
	if err := s.readAll(s.in, batch); err != nil {
		s.fail(batch, err)
	}
}

func (s *socket) connect(ctx context.Context) error {
	if s.conn != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.store.timeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", s.node)
	if err == nil && s.store.TLS != nil {
		conn, err = stream.Secure(ctx, conn, s.node, s.store.TLS)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", op.Unavailable("connecting to %s", s.node), err)
	}
	s.conn = stream.NewSocket(conn)
	s.deadline, s.in = time.Time{}, bufio.NewReaderSize(s.conn, readBuffer)
	if err := s.greet(); err != nil {
		return errors.Join(err, s.Close())
	}
	return nil
}

func (s *socket) greet() error {
	if err := s.setDeadline(); err != nil {
		return err
	}
	for _, c := range s.store.hello {
		if _, err := s.conn.Write(c); err != nil {
			return err
		}
		answer, err := readReply(s.in)
		if err = cmp.Or(err, answer.failure()); err != nil {
			return err
		}
	}
	return nil
}

func (s *socket) write(batch []loadgen.Request) error {
	if err := s.setDeadline(); err != nil {
		return err
	}
	s.out = s.append(reuse.Empty(s.out), batch)
	if s.oneOfMany {
		_, err := s.conn.Write(s.out)
		return err
	}
	n, err := s.conn.Ask(s.out)
	if err == nil && n < len(s.out) {
		_, err = s.conn.Write(s.out[n:])
	}
	return err
}

// setDeadline gives a batch its time. It may be an eighth longer: to change the deadline
// for every batch would cost more than to write it.
func (s *socket) setDeadline() error {
	least := time.Now().Add(s.store.timeout)
	if !s.deadline.Before(least) {
		return nil
	}
	s.deadline = least.Add(s.store.timeout / 8)
	return s.conn.SetDeadline(s.deadline)
}

func (s *socket) fail(batch []loadgen.Request, reason error) {
	_ = s.Close() // the reason at hand says more
	for i := range batch {
		switch r := &batch[i]; {
		case r.Err != errUnanswered:
		case r.Read:
			r.Err = fmt.Errorf("%w: %w", op.Unavailable("reading from %s", s.node), reason)
		default:
			r.Err = fmt.Errorf("%w: %w", op.UnknownOutcome("writing to %s", s.node), reason)
		}
	}
}

// Close ends the connection.
func (s *socket) Close() error {
	if s.conn == nil {
		return nil
	}
	err := s.conn.Close()
	s.conn = nil
	return err
}
