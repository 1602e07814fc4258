package main

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"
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

func TestRelayDeliversEverything(t *testing.T) {
	t.Parallel()
	const delay = 10 * time.Millisecond
	for _, size := range []int{1, 4 * relayWindow} {
		conn := echoThroughRelay(t, delay)
		sent := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
		go func() {
			_, _ = conn.Write(sent) // the reader sees a failure
			_ = conn.CloseWrite()
		}()
		got, err := io.ReadAll(conn)
		if err != nil || !bytes.Equal(got, sent) {
			t.Errorf("%d bytes, err %v; want the same %d bytes", len(got), err, size)
		}
	}
}

// TestRelayHoldsAPacketForItsDelay drives one lane by hand, since ppoll does not know fake time.
func TestRelayHoldsAPacketForItsDelay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sender, source := socketPair(t)
		sink, receiver := socketPair(t)
		r := &relay{delay: time.Second, buffer: make([]byte, 16)}
		l := &lane{source: source, sink: sink}
		_, err := unix.Write(sender, []byte("x"))
		if err != nil {
			t.Fatal(err)
		}
		l.receive(r.buffer)

		time.Sleep(r.delay - time.Nanosecond)
		r.deliver(l)
		n, err := unix.Read(receiver, r.buffer)
		if err != unix.EAGAIN {
			t.Fatalf("before the delay: %d bytes, err %v; want none", n, err)
		}

		time.Sleep(time.Nanosecond)
		r.deliver(l)
		n, err = unix.Read(receiver, r.buffer)
		if n != 1 {
			t.Errorf("after the delay: %d bytes, err %v; want 1", n, err)
		}
	})
}

// socketPair returns the non-blocking descriptors of both ends of a connection.
func socketPair(t *testing.T) (near, far int) {
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		unix.Close(ends[0])
		unix.Close(ends[1])
	})
	return ends[0], ends[1]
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
