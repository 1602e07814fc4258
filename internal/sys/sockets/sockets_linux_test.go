package sockets

import (
	"net"
	"syscall"
	"testing"
)

// accept returns the accepted ends of connections whose clients do nothing.
func accept(t *testing.T, s *Set, count int) (accepted []net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for range count {
		client, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { client.Close() })
		conn, err := s.Watch(l).Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		accepted = append(accepted, conn)
	}
	return accepted
}

// flood writes as much as the kernel takes.
func flood(fd uintptr) {
	part := make([]byte, 64<<10)
	var err error
	for err == nil {
		_, err = syscall.Write(int(fd), part)
	}
}

func TestStalledClientsStayWithinTheShareAndAloneAreReset(t *testing.T) {
	t.Parallel()
	s := &Set{Share: 8 << 20}
	idle := accept(t, s, 20)[0]
	s.Sweep()
	for _, x := range s.list()[1:] {
		x.control(flood)
	}
	if _, bytes := s.Sweep(); bytes > s.Share || bytes < s.Share/4 {
		t.Errorf("the sockets have %d bytes, want much of the share of %d", bytes, s.Share)
	}
	if count := s.ResetStalled(s.Share); count != 0 {
		t.Errorf("%d sockets were reset after one sweep", count)
	}
	for range 100 {
		s.Sweep()
		if count := s.ResetStalled(1); count > 1 {
			t.Fatalf("%d sockets were reset for one byte", count)
		}
	}
	if left := s.list(); len(left) != 1 || left[0].conn != idle {
		t.Errorf("%d sockets are left, want the idle one", len(left))
	}
}

func windowOf(x *socket) (bytes int) {
	x.control(func(fd uintptr) {
		bytes, _ = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_WINDOW_CLAMP)
	})
	return bytes
}

func TestEnlargedReceiveBuffersDivideTheShare(t *testing.T) {
	t.Parallel()
	s := &Set{Share: 8 * minReceive}
	oldest := accept(t, s, 8)[0]
	for _, x := range s.list() {
		x.control(func(fd uintptr) {
			_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, minReceive)
		})
	}
	s.Sweep()
	s.Sweep()
	for _, x := range s.list() {
		if windowOf(x) != minReceive || x.now.receiveBuffer != 2*minReceive {
			t.Errorf("a window has %d bytes and its buffer %d, want %d and the old buffer", windowOf(x), x.now.receiveBuffer, minReceive)
		}
	}
	s.ResetNewest(1)
	s.Sweep()
	if left := s.list(); len(left) != 1 || left[0].conn != oldest || windowOf(left[0]) <= minReceive {
		t.Errorf("left: %+v, want the oldest socket without a limit", left)
	}
}
