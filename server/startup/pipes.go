package startup

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
)

// Pipes is a listener that only this process can reach. Any goroutine may use it.
type Pipes struct {
	dialed  chan net.Conn
	closed  chan struct{}
	closing sync.Once
}

// NewPipes returns an open listener.
func NewPipes() *Pipes { return &Pipes{dialed: make(chan net.Conn), closed: make(chan struct{})} }

// DialContext connects to the listener, whatever the address is.
func (p *Pipes) DialContext(ctx context.Context, _, _ string) (net.Conn, error) {
	client, server := net.Pipe()
	unread := new(atomic.Int64)
	select {
	case p.dialed <- serverEnd{server, unread}:
		return clientEnd{client, unread}, nil
	case <-p.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Accept implements net.Listener.
func (p *Pipes) Accept() (net.Conn, error) {
	select {
	case conn := <-p.dialed:
		return conn, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. It may be called again.
func (p *Pipes) Close() error {
	p.closing.Do(func() { close(p.closed) })
	return nil
}

// Addr returns a placeholder in the form HOST:PORT.
func (p *Pipes) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }

// clientEnd and serverEnd count the bytes of the client's present Write that the server has not read.
type (
	clientEnd struct {
		net.Conn
		unread *atomic.Int64
	}
	serverEnd clientEnd
)

func (c clientEnd) Write(b []byte) (int, error) {
	c.unread.Add(int64(len(b)))
	n, err := c.Conn.Write(b)
	c.unread.Add(int64(n - len(b)))
	return n, err
}

func (s serverEnd) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	s.unread.Add(int64(-n))
	return n, err
}

// Waiting reports whether a Read would return bytes at once. So the server gathers a long pipeline, as it does from a socket.
func (s serverEnd) Waiting() bool { return s.unread.Load() > 0 }
