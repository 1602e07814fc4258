package main

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"time"
)

// echoThroughRelay returns a connection to an echo server behind a relay.
func echoThroughRelay(t testing.TB, delay time.Duration) *net.TCPConn {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		conn, err := listener.Accept()
		if err == nil {
			defer conn.Close()
			_, _ = io.Copy(conn, conn) // the client sees a failure
		}
	}()
	entrances, stop, err := startRelay([]string{listener.Addr().String()}, delay)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { t.Log(stop()) })
	conn, err := net.Dial("tcp", entrances[0])
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn.(*net.TCPConn)
}

func TestRelayDeliversEverythingAndNothingEarly(t *testing.T) {
	t.Parallel()
	const delay = 10 * time.Millisecond
	for _, size := range []int{1, 4 * relayWindow} {
		conn := echoThroughRelay(t, delay)
		sent := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
		start := time.Now()
		go func() {
			_, _ = conn.Write(sent) // the reader sees a failure
			_ = conn.CloseWrite()
		}()
		got, err := io.ReadAll(conn)
		if took := time.Since(start); err != nil || !bytes.Equal(got, sent) || took < 2*delay {
			t.Errorf("%d bytes after %v, err %v; want the same %d bytes, and not before %v", len(got), took, err, size, 2*delay)
		}
	}
}

// BenchmarkRelay shows how close a round trip comes to 1 ms.
func BenchmarkRelay(b *testing.B) {
	conn := echoThroughRelay(b, time.Millisecond/2)
	one := make([]byte, 1)
	for b.Loop() {
		if _, err := conn.Write(one); err != nil {
			b.Fatal(err)
		}
		if _, err := conn.Read(one); err != nil {
			b.Fatal(err)
		}
	}
}
