package linkgauge

import (
	"io"
	"net"
	"testing"
)

func TestTheKernelCountsThePacketsOfAConnection(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	far, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	for range 5 {
		if _, err := near.Write([]byte{1}); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(far, make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	if c := CountersOf(near); c.Sent < 5 || c.RoundTrip == 0 || CountersOf(far).Sent != 0 {
		t.Errorf("the sender has %+v, and the receiver %+v", c, CountersOf(far))
	}
}
