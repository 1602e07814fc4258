package stream

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// handshakeTimeout is how long the other end may take for the TLS handshake.
	handshakeTimeout = 10 * time.Second
	// sealStep is how many bytes are encrypted at once. With what encryption adds, they fit into a piece.
	sealStep = pieceSize / 4 * 3
)

// TLS makes connections with TLS. They share its buffers.
type TLS struct {
	Config   *tls.Config
	Logger   *slog.Logger // gets the clients whose handshakes fail
	Trust    Trust        // nil: no certificate is revoked
	pieces   Pieces
	warnings Throttle
}

// Trust says when a certificate is revoked.
type Trust interface {
	// Follow calls end when that happens, unless release is called first. It does not block, and does not call end itself.
	Follow(cert *x509.Certificate, end func()) (release func())
}

// Server returns the accepting end of a connection. Its first Read shakes hands, unless Handshake was
// called, and lets it end with the certificates of both ends.
func (t *TLS) Server(conn net.Conn) *Secured { return t.over(conn, tls.Server) }

// Client returns the dialling end of a connection.
func (t *TLS) Client(conn net.Conn) *Secured { return t.over(conn, tls.Client) }

func (t *TLS) over(conn net.Conn, side func(net.Conn, *tls.Config) *tls.Conn) *Secured {
	c := &Secured{Conn: conn, shared: t, wire: &wire{Socket: NewSocket(conn), pieces: &t.pieces}}
	c.tls = side(c.wire, t.Config)
	return c
}

// Secure makes a connection that was dialled to addr one with TLS, and shakes hands. If that fails, it closes conn.
func Secure(ctx context.Context, conn net.Conn, addr string, cfg *tls.Config) (*Secured, error) {
	cfg = cfg.Clone()
	if cfg.ServerName == "" {
		cfg.ServerName, _, _ = net.SplitHostPort(addr) // it has been dialled
	}
	secured := (&TLS{Config: cfg}).Client(conn)
	if err := secured.Handshake(ctx); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}
	secured.EndWithCertificate()
	return secured, nil
}

// Listen returns a listener that accepts connections with TLS.
func (t *TLS) Listen(l net.Listener) net.Listener { return securedListener{l, t, newHandshakeSlots()} }

type securedListener struct {
	net.Listener
	tls   *TLS
	slots handshakeSlots
}

func (l securedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	secured := l.tls.Server(conn)
	secured.slots = l.slots
	return secured, nil
}

// Secured is a connection with TLS. It differs from a [tls.Conn] in these ways:
//
//   - Many records leave with one system call.
//   - A Write that has timed out may be continued: write the bytes that were not written.
//   - It can end with the certificate of the other end.
//   - Close does not block, and does not say goodbye. CloseWrite does.
type Secured struct {
	net.Conn // what is below
	shared   *TLS
	wire     *wire
	tls      *tls.Conn
	slots    handshakeSlots // nil: the handshake needs none
	greeted  atomic.Bool    // the handshake has succeeded
	ahead    []byte         // a byte that waiting has read

	closing sync.Mutex
	closed  bool
	expiry  *time.Timer // closes the connection
	ownEnd  time.Time   // of the certificate that an accepting end has shown, or zero
	release func()      // see Trust

	writing sync.Mutex
	sealed  int // bytes that are encrypted, and that the owner does not know to be written
}

// errNotGreeted is the error of writes before the handshake.
var errNotGreeted = errors.New("the TLS handshake is not done")

// Handshake shakes hands, unless that is done. If ctx ends first, it closes the connection.
func (c *Secured) Handshake(ctx context.Context) error {
	if c.greeted.Load() {
		return nil
	}
	if err := c.handshakeInTime(ctx); err != nil {
		return err
	}
	c.wire.gather()
	c.greeted.Store(true)
	return nil
}

func (c *Secured) handshakeInTime(ctx context.Context) error {
	if c.slots != nil {
		return c.handshakeInSlot(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	return c.tls.HandshakeContext(ctx)
}

// EndWithCertificate closes the connection when the certificate of the other end ends or is revoked, if it has one. Call it after
// the handshake.
func (c *Secured) EndWithCertificate() {
	others := c.tls.ConnectionState().PeerCertificates
	c.closing.Lock()
	defer c.closing.Unlock()
	ends := c.ownEnd
	if len(others) > 0 && (ends.IsZero() || others[0].NotAfter.Before(ends)) {
		ends = others[0].NotAfter
	}
	if c.closed || ends.IsZero() {
		return
	}
	end := func() { _ = c.Close() } // its owner sees the end
	c.expiry = time.AfterFunc(time.Until(ends), end)
	if len(others) > 0 && c.shared.Trust != nil {
		c.release = c.shared.Trust.Follow(others[0], end)
	}
}

// endWithBothCertificates is EndWithCertificate for a port of clients. Most of these check a certificate only in the handshake.
func (c *Secured) endWithBothCertificates() {
	c.ownEnd = c.shared.ownEnd()
	c.EndWithCertificate()
}

// ownEnd returns when the present certificate of an accepting end expires, or zero.
func (t *TLS) ownEnd() time.Time {
	if t.Config.GetCertificate == nil {
		return time.Time{}
	}
	own, err := t.Config.GetCertificate(new(tls.ClientHelloInfo))
	if err != nil || own.Leaf == nil {
		return time.Time{}
	}
	return own.Leaf.NotAfter
}

// ConnectionState describes the connection, with the certificates of the other end. Before the end of the handshake it
// is empty.
func (c *Secured) ConnectionState() tls.ConnectionState {
	if !c.greeted.Load() {
		return tls.ConnectionState{}
	}
	return c.tls.ConnectionState()
}

// Read reads what has arrived. It shakes hands first.
func (c *Secured) Read(p []byte) (int, error) {
	if !c.greeted.Load() {
		if err := c.Handshake(context.Background()); err != nil {
			c.shared.refused(c.Conn, err)
			return 0, err
		}
		c.endWithBothCertificates()
	}
	if len(c.ahead) > 0 && len(p) > 0 {
		p[0] = c.ahead[0]
		c.ahead = nil
		return 1 + c.readArrived(p[1:]), nil
	}
	n, err := c.tls.Read(p)
	if err != nil {
		return n, err
	}
	return n + c.readArrived(p[n:]), nil
}

// readArrived reads without waiting. Package tls returns one record at a time, and many clients send a record for each command.
func (c *Secured) readArrived(p []byte) (n int) {
	c.wire.polling = true
	defer func() { c.wire.polling = false }()
	for n < len(p) {
		got, err := c.tls.Read(p[n:])
		n += got
		if err != nil { // unless it only says that nothing has arrived, the next read gets it again
			break
		}
	}
	return n
}

// readNow is [Socket.ReadNow]. Unless it fills p, it leaves no complete record behind.
func (c *Secured) readNow(p []byte) int {
	if !c.greeted.Load() {
		return 0
	}
	n := copy(p, c.ahead)
	c.ahead = c.ahead[n:]
	c.wire.drained = false
	return n + c.readArrived(p[n:])
}

// waiting is [Socket.Waiting].
func (c *Secured) waiting() bool {
	if len(c.ahead) == 0 && c.greeted.Load() {
		c.wire.drained = false
		next := make([]byte, 1)
		c.ahead = next[:c.readArrived(next)]
	}
	return len(c.ahead) > 0
}

// refused logs why a client was refused, unless it has only looked whether somebody listens.
func (t *TLS) refused(conn net.Conn, err error) {
	if !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) && t.warnings.Allow() {
		t.Logger.Warn("a client was refused: its TLS handshake failed", "remote", conn.RemoteAddr(), "err", err)
	}
}

// Write writes p. After a timeout, it may be called again with the rest of p.
func (c *Secured) Write(p []byte) (int, error) { return c.send(p, c.Conn.Write) }

// WriteNow writes what can be written without blocking, perhaps nothing. The next write must begin
// with the rest of p.
func (c *Secured) WriteNow(p []byte) int {
	n, _ := c.send(p, func(b []byte) (int, error) { return c.wire.WriteNow(b), nil }) // an error shows at the next write
	return n
}

// ask is [Socket.Ask]. It takes only what is encrypted at once: after each of several writes, it would wait.
func (c *Secured) ask(p []byte) (int, error) {
	if len(p) > sealStep {
		return 0, nil
	}
	return c.send(p, c.wire.Ask)
}

// send encrypts p, and writes it with write, which may write less than it gets.
func (c *Secured) send(p []byte, write func([]byte) (int, error)) (n int, err error) {
	if !c.greeted.Load() {
		return 0, errNotGreeted
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	for n < len(p) {
		if c.sealed == 0 {
			step := min(sealStep, len(p)-n)
			if _, err := c.tls.Write(p[n : n+step]); err != nil {
				return n, err
			}
			c.sealed = step
		}
		if all, err := c.wire.flush(write); !all {
			return n, err
		}
		n += min(c.sealed, len(p)-n)
		c.sealed = 0
	}
	return n, nil
}

// CloseWrite tells the other end that nothing more comes.
func (c *Secured) CloseWrite() error {
	if !c.greeted.Load() {
		return errNotGreeted
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	if err := c.tls.CloseWrite(); err != nil {
		return err
	}
	if err := c.SetWriteDeadline(time.Now().Add(LingerTimeout)); err != nil { // package tls has set one that has passed
		return err
	}
	if _, err := c.wire.flush(c.Conn.Write); err != nil {
		return err
	}
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// Close closes the connection. It may be called again.
func (c *Secured) Close() error {
	c.closing.Lock()
	c.closed = true
	if c.expiry != nil {
		c.expiry.Stop()
	}
	if c.release != nil {
		c.release()
	}
	c.closing.Unlock()
	return c.Conn.Close()
}

// goodbyeSize is the size in bytes of the record with which TLS 1.3 ends a connection.
const goodbyeSize = 24

// alertHeader begins the record with which TLS 1.2 ends a connection.
const alertHeader = "\x15\x03\x03\x00"

// HungUp is [Socket.HungUp]. It also sees a goodbye, if nothing else is left to read. It is encrypted, so only its size tells it.
func (c *Secured) HungUp() bool {
	next := make([]byte, goodbyeSize+1)
	n, _ := c.wire.peek(next)
	if string(next[:len(alertHeader)]) == alertHeader {
		return true
	}
	return n == goodbyeSize && next[3] == 0 && int(next[4]) == goodbyeSize-5 || c.wire.HungUp()
}

// SyscallConn returns the connection below, for what the system knows of it. What it reads and writes
// is encrypted.
func (c *Secured) SyscallConn() (syscall.RawConn, error) {
	if conn, ok := c.Conn.(syscall.Conn); ok {
		return conn.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}

// wire carries the encrypted bytes. Package tls writes records of 16 KiB to it. After the handshake it
// gathers them, until flush writes them.
type wire struct {
	*Socket
	pieces *Pieces
	slot   *handshakeSlot // during the handshake of an accepted connection

	answered bool // the handshake has written something
	polling  bool // reads must not wait
	drained  bool // the last read has emptied the socket

	mu        sync.Mutex // package tls also writes while it reads: answers to new keys
	gathering bool
	out       []byte // gathered
	left      []byte // taken from out by flush, and not written yet
	piece     []byte // what left is the end of
}

func (w *wire) gather() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.gathering = true
}

func (w *wire) Read(p []byte) (int, error) {
	if w.polling && !w.drained && w.raw != nil {
		n := w.ReadNow(p)
		w.drained = n < len(p)
		if n > 0 {
			return n, nil
		}
	}
	if w.polling && (w.drained || !w.Waiting()) {
		return 0, os.ErrDeadlineExceeded // package tls continues after a timeout
	}
	w.slot.release()
	n, err := w.Socket.Read(p)
	w.drained = n < len(p)
	if err != nil {
		return n, err
	}
	if err := w.slot.acquire(); err != nil {
		return 0, err
	}
	if w.slot != nil && !w.answered && w.Ending() { // later, a client may send its last message and a command, and close at once
		return 0, io.EOF
	}
	return n, nil
}

func (w *wire) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.gathering {
		w.answered = true
		w.slot.release()
		return w.Conn.Write(p)
	}
	if len(w.out) > pieceSize { // send gathers less, so these are answers to new keys, which nobody flushes
		return 0, errors.New("the other end asks for new TLS keys too often")
	}
	if w.out == nil {
		w.out = w.pieces.get()
	}
	w.out = append(w.out, p...)
	return len(p), nil
}

// flush writes what is gathered, and reports whether that was all. One goroutine may call it at a time.
func (w *wire) flush(write func([]byte) (int, error)) (all bool, err error) {
	for {
		if len(w.left) == 0 && !w.next() {
			return true, nil
		}
		n, err := write(w.left)
		w.left = w.left[n:]
		if err != nil || len(w.left) > 0 {
			return false, err
		}
	}
}

// next takes what is gathered, and reports whether there is anything.
func (w *wire) next() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pieces.put(w.piece)
	w.piece, w.left, w.out = w.out, w.out, nil
	return len(w.left) > 0
}
