package stream

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/integration/testkit/issuer"
	"github.com/ringraft/ringraft/transport/certs"
)

// newTLS returns what both ends of a connection between two nodes need.
func newTLS(t *testing.T, life time.Duration) (*TLS, *bytes.Buffer) {
	t.Helper()
	var log bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&log, nil))
	dir, err := certs.Open(issuer.New(t).Issue(certs.Name{Node: "n1"}, life), logger)
	if err != nil {
		t.Fatal(err)
	}
	return &TLS{Config: dir.Peers(), Logger: logger}, &log
}

// secured returns both ends of a connection with TLS.
func secured(t *testing.T) (near, far *Secured) {
	t.Helper()
	a, b := connect(t)
	shared, _ := newTLS(t, time.Hour)
	return greet(t, shared, a, b)
}

func greet(t *testing.T, shared *TLS, a, b net.Conn) (near, far *Secured) {
	t.Helper()
	near, far = shared.Client(a), shared.Server(b)
	greeted := make(chan error, 1)
	go func() { greeted <- far.Handshake(t.Context()) }()
	if err := errors.Join(near.Handshake(t.Context()), <-greeted); err != nil {
		t.Fatal(err)
	}
	return near, far
}

// TestSecuredWritesGoOnWhereTheyStopped: the socket is full, so a part of a record has left.
func TestSecuredWritesGoOnWhereTheyStopped(t *testing.T) {
	t.Parallel()
	near, far := secured(t)
	want := make([]byte, 32<<20)
	for i := range want {
		want[i] = byte(i % 251)
	}
	n := NewSocket(near).WriteNow(want)
	if n == 0 || n == len(want) {
		t.Fatalf("%d bytes were written without blocking", n)
	}
	if err := near.SetWriteDeadline(time.Unix(1, 0)); err != nil {
		t.Fatal(err)
	}
	if more, err := near.Write(want[n:]); more != 0 || err == nil {
		t.Fatalf("after the deadline, %d bytes were written, %v", more, err)
	}
	if err := near.SetWriteDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() {
		_, err := near.Write(want[n:])
		ended <- errors.Join(err, near.CloseWrite())
	}()
	got, err := io.ReadAll(far)
	if err = errors.Join(err, <-ended); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d bytes arrived, which are not those that were written: %v", len(got), err)
	}
}

// TestSecuredBurstLeavesWithOneWrite, although package tls writes each 16 KiB by themselves.
func TestSecuredBurstLeavesWithOneWrite(t *testing.T) {
	t.Parallel()
	a, b := connect(t)
	counted := &countedConn{Conn: a}
	shared, _ := newTLS(t, time.Hour)
	near, far := greet(t, shared, counted, b)
	counted.writes = 0
	if _, err := near.Write(make([]byte, sealStep)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(far, make([]byte, sealStep)); err != nil || counted.writes != 1 {
		t.Errorf("%d writes for %d bytes, want 1: %v", counted.writes, sealStep, err)
	}
}

type countedConn struct {
	net.Conn
	writes int
}

func (c *countedConn) Write(p []byte) (int, error) {
	c.writes++
	return c.Conn.Write(p)
}

func TestSecuredConnectionEndsWithItsCertificate(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		shared, _ := newTLS(t, 10*time.Minute)
		a, b := net.Pipe()
		near, far := greet(t, shared, a, b)
		defer near.Close()
		defer far.Close()
		far.EndWithCertificate()
		start := time.Now()
		if _, err := near.Read(make([]byte, 1)); err == nil {
			t.Error("a byte came out of nothing")
		}
		if open := time.Since(start).Round(time.Second); open != 10*time.Minute {
			t.Errorf("the connection ended after %v, want the 10m of its certificate", open)
		}
	})
}

func TestAClientWithoutACertificateIsClosedWhenThatOfTheServerEnds(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		shared, _ := newTLS(t, 10*time.Minute)
		shared.Config.ClientAuth = tls.NoClientCert
		a, b := net.Pipe()
		client := tls.Client(a, &tls.Config{InsecureSkipVerify: true})
		defer a.Close()
		go func() { _, _ = client.Read(make([]byte, 1)) }()
		start := time.Now()
		_, err := shared.Server(b).Read(make([]byte, 1))
		if open := time.Since(start).Round(time.Second); err == nil || open != 10*time.Minute {
			t.Errorf("the connection ended after %v with %v, want the 10m of the certificate", open, err)
		}
	})
}

func TestSecuredSilentClientIsClosed(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		shared, _ := newTLS(t, time.Hour)
		a, b := net.Pipe()
		defer a.Close()
		start := time.Now()
		_, err := shared.Server(b).Read(make([]byte, 1))
		if took := time.Since(start); took != handshakeTimeout || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("closed after %v, %v; want %v", took, err, handshakeTimeout)
		}
	})
}

func TestSecuredListenerRefusesPlainClients(t *testing.T) {
	t.Parallel()
	shared, log := newTLS(t, time.Hour)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	io.WriteString(client, "GET / HTTP/1.1\r\n\r\n")
	conn, err := shared.Listen(l).Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write([]byte("x")); !errors.Is(err, errNotGreeted) {
		t.Errorf("a write before the handshake: %v", err)
	}
	if _, err := conn.Read(make([]byte, 1)); !errors.As(err, new(tls.RecordHeaderError)) {
		t.Errorf("err = %v", err)
	}
	if !strings.Contains(log.String(), "does not look like a TLS handshake") {
		t.Errorf("log: %s", log)
	}
}

// TestSecuredGoodbyeIsSeenWithoutARead: whoever waits for long asks for this, and reads nothing.
func TestSecuredGoodbyeIsSeenWithoutARead(t *testing.T) {
	t.Parallel()
	near, far := secured(t)
	if _, err := near.Write([]byte("word")); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(far, make([]byte, 4)); err != nil || NewSocket(far).HungUp() {
		t.Fatalf("an open connection has hung up: %v", err)
	}
	_ = near.tls.CloseWrite() // and nothing more: TCP stays open
	if err := near.SetWriteDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	if _, err := near.wire.flush(near.Conn.Write); err != nil {
		t.Fatal(err)
	}
	for !NewSocket(far).HungUp() {
		runtime.Gosched() // until it has arrived
	}
}

// TestAnswersToKeyUpdatesDoNotPileUp: package tls writes them while it reads, and nothing flushes them.
func TestAnswersToKeyUpdatesDoNotPileUp(t *testing.T) {
	t.Parallel()
	w := &wire{pieces: new(Pieces), gathering: true}
	for len(w.out) < 2*pieceSize {
		if _, err := w.Write(make([]byte, 27)); err != nil {
			return
		}
	}
	t.Errorf("%d bytes are gathered; want an error before that", len(w.out))
}

func TestReadNowFindsWhatTLSHasBuffered(t *testing.T) {
	t.Parallel()
	near, far := secured(t)
	socket := NewSocket(far)
	if socket.Raw() == nil {
		t.Skip("this system has no direct sockets")
	}
	buffer := make([]byte, 10)
	if _, err := io.WriteString(near, "abcdef"); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(socket, buffer[:2]); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"cdef", ""} {
		hides := socket.Hides()
		got := string(buffer[:socket.ReadNow(buffer)])
		if got != want || hides != (want != "") {
			t.Errorf("got %q, hidden: %v; want %q", got, hides, want)
		}
	}
}
