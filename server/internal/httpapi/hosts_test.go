package httpapi

import (
	"net"
	"testing"

	"github.com/ringraft/ringraft/server/internal/httpserver"
)

// TestPagesCannotMakeTheirNameLeadHere: a browser takes a server that a page's own name leads
// to for the page's own.
func TestPagesCannotMakeTheirNameLeadHere(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{Hosts: []string{"n1.internal"}, Origins: []string{"https://app.example:8443"}})
	for host, status := range map[string]int{
		"localhost": 201, "LOCALHOST:7431": 201, "app.localhost:1": 201, "127.0.0.1": 201, "127.9.9.9:7431": 201, "[::1]:7431": 201, "localhost.": 201,
		"n1.internal": 201, "N1.Internal:80": 201, "app.example": 201, "app.example:7431": 201,
		"evil.example": 421, "evil.example:7431": 421, "localhost.evil.example": 421, "127.0.0.1.evil.example": 421, "notlocalhost": 421, "internal": 421,
		"10.0.0.7:7431": 421, "0.0.0.0:7431": 421, "[::]": 421, "2130706433": 421, "sub.n1.internal": 421,
	} {
		r := f.send("PUT", "http://"+host+"/key-for-"+host, "v", "Origin: http://"+host, "Sec-Fetch-Site: same-origin")
		if r.status != status {
			t.Errorf("a write for the host %s: %+v; want %d", host, r, status)
		}
		if r := f.send("GET", "http://"+host+"/-/health", ""); (r.status == 421) != (status == 421) {
			t.Errorf("a read for the host %s: %+v; want the same as for a write", host, r)
		}
	}
}

// TestTheHeaderHostCounts as the target does.
func TestTheHeaderHostCounts(t *testing.T) {
	t.Parallel()
	f := startFront(t, Config{})
	c := f.dial()
	c.write("GET /-/health HTTP/1.1\r\nHost: evil.example\r\n\r\n")
	c.receive("GET").wantProblem(t, 421, "host")
	c.write("GET /-/health HTTP/1.0\r\n\r\n") // as some load balancers do
	if r := c.receive("GET"); r.status != 200 {
		t.Errorf("%+v; want a request without a host taken", r)
	}
}

// TestOtherAddressesAreNamesOfOtherListeners: a request that came in elsewhere than over
// loopback may call any address, but no strange name.
func TestOtherAddressesAreNamesOfOtherListeners(t *testing.T) {
	t.Parallel()
	for local, wants := range map[string]map[string]bool{
		"10.0.0.7":  {"10.0.0.7:7431": true, "192.0.2.1": true, "127.0.0.1": true, "localhost": true, "evil.example": false},
		"127.0.0.1": {"10.0.0.7:7431": false, "localhost": true, "evil.example": false},
	} {
		for host, want := range wants {
			address := &net.TCPAddr{IP: net.ParseIP(local)}
			if _, admitted := newHosts(nil, nil).Admits(host, address); admitted != want {
				t.Errorf("the host %s at %s: admitted %v, want %v", host, local, admitted, want)
			}
			for _, all := range []httpserver.Names{newHosts([]string{"*"}, nil), newHosts(nil, []string{"*"})} {
				if _, admitted := all.Admits(host, address); !admitted {
					t.Errorf("the host %s at %s is refused, although all are taken", host, local)
				}
			}
		}
	}
}
