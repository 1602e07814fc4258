package portprobe

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

func TestAServerSeesNoProbe(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	address := l.Addr().String()
	const probes = 50
	for range probes {
		answered, err := Probe(t.Context(), address)
		if err != nil || answered != address {
			t.Fatalf("got %q, %v; want %q", answered, err, address)
		}
	}
	client, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	seen := 0
	for ; ; seen++ {
		conn, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
		if conn.RemoteAddr().String() == client.LocalAddr().String() {
			break
		}
	}
	if seen > probes/10 { // each pause of this process can let one through
		t.Errorf("the server has accepted %d of %d probes", seen, probes)
	}

	l.Close()
	if _, err := Probe(t.Context(), address); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a closed port gives %v", err)
	}
}
