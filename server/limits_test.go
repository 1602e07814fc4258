package server_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/transport"
)

// TestUsersHaveLimits, which hold for all ports for clients together. Other users notice nothing.
func TestUsersHaveLimits(t *testing.T) {
	t.Parallel()
	all := access.Rights{Grants: []access.Grant{{Read: true, Write: true}}}
	cluster, secrets := securedCluster(t,
		access.Account{Name: "crowd", Rights: all, Limits: access.Limits{Conns: 1}},
		access.Account{Name: "heavy", Rights: all, Limits: access.Limits{Memory: 1 << 20}},
		access.Account{Name: "hasty", Rights: all, Limits: access.Limits{Rate: 1}},
		access.Account{Name: "coder", Rights: access.Rights{May: access.Script}, Limits: access.Limits{Scripts: 1}},
	)
	login := func(user string) string { return "AUTH " + user + " " + secrets[user] + "\r\n" }
	open := func(user string) (net.Conn, *bufio.Reader) {
		conn, err := net.Dial("tcp", cluster.Redis()[0])
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		if _, err := io.WriteString(conn, login(user)); err != nil {
			t.Fatal(err)
		}
		return conn, bufio.NewReader(conn)
	}
	line := func(in *bufio.Reader) string {
		text, err := in.ReadString('\n')
		if err != nil {
			t.Errorf("after %q: %v", text, err)
		}
		return text
	}

	first, in := open("crowd")
	if got := line(in); got != "+OK\r\n" {
		t.Fatal(got)
	}
	if _, in := open("crowd"); !strings.HasPrefix(line(in), "-TRYAGAIN") {
		t.Error("Redis: a second connection is accepted")
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+cluster.HTTP()[0]+"/shop:1", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	r.SetBasicAuth("crowd", secrets["crowd"])
	if res, err := http.DefaultClient.Do(r); err != nil || res.Body.Close() != nil || res.StatusCode != http.StatusTooManyRequests || !res.Close {
		t.Errorf("HTTP: %+v, %v", res, err)
	}
	conn, err := transport.Dial(t.Context(), cluster.Endpoints()[0], transport.ConnConfig{})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if res, err := conn.Do(t.Context(), &op.Request{Op: clusterop.Login{Name: "crowd", Secret: secrets["crowd"]}}); err != nil || !res.Err.Is(op.ErrUnavailable) {
		t.Errorf("native: %+v, %v", res, err)
	}
	first.Close()
	for in := in; ; { // until the node has noticed
		if _, in = open("crowd"); line(in) == "+OK\r\n" {
			break
		}
	}

	other, others := open("shop")
	line(others)
	heavy, in := open("heavy")
	line(in)
	go func() {
		_, _ = io.WriteString(heavy, "*3\r\n$3\r\nSET\r\n$6\r\nshop:1\r\n$4000000\r\n"+strings.Repeat("x", 4000000)+"\r\n")
	}()
	if got := line(in); !strings.HasPrefix(got, "-OOM") || !strings.Contains(got, "--max-memory for the clients of user heavy") {
		t.Errorf("a client that takes too much memory is told %q", got)
	}

	hasty, in := open("hasty")
	line(in)
	const requests = 50
	go func() { _, _ = io.WriteString(hasty, strings.Repeat("EXISTS shop:1\r\n", requests)) }()
	served := 0
	for range requests {
		switch got := line(in); {
		case got == ":1\r\n":
			served++
		case !strings.HasPrefix(got, "-TRYAGAIN"):
			t.Fatalf("a client that sends too much is told %q", got)
		}
	}
	if served == 0 || served == requests {
		t.Errorf("%d of %d requests are served", served, requests)
	}
	coder, in := open("coder")
	line(in)
	if _, err := io.WriteString(coder, `EVAL "while true do end" 0`+"\r\n"); err != nil {
		t.Fatal(err)
	}
	if got := line(in); !strings.HasPrefix(got, "-TRYAGAIN") || !strings.Contains(got, "1 ms per second") {
		t.Errorf("a script that takes too long is told %q", got)
	}
	if _, err := io.WriteString(other, "EXISTS shop:1\r\n"); err != nil || line(others) != ":1\r\n" {
		t.Error("another user is served no more")
	}
}
