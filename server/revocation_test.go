package server_test

import (
	"crypto/tls"
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/issuer"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/transport/certs"
)

// TestRevokedCertificateEndsItsConnections at once, on every port for clients, under load. Calls of others do not fail.
func TestRevokedCertificateEndsItsConnections(t *testing.T) {
	t.Parallel()
	m := issuer.New(t)
	n := start(t, m.Issue(certs.Name{Node: "n1"}, time.Hour))
	stolen := m.Issue(certs.Name{User: "thief"}, time.Hour)
	app, err := client.New(t.Context(), client.Config{Endpoints: []string{n.Native()}, TLS: load(t, m.Issue(certs.Name{User: "app"}, time.Hour))})
	if err != nil {
		t.Fatal(err)
	}
	defer app.Close()
	thief := load(t, stolen)
	thief.ServerName = "127.0.0.1"
	open := map[string]*tls.Conn{}
	for port, address := range map[string]string{"native": n.Native(), "Redis": n.Redis(), "HTTP": n.HTTP()} {
		conn, err := tls.Dial("tcp", address, thief)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if open[port] = conn; port == "Redis" { // and so the node has read from it
			if _, err := io.WriteString(conn, "PING\r\n"); err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadFull(conn, make([]byte, len("+PONG\r\n"))); err != nil {
				t.Fatal(err)
			}
		}
	}
	var over atomic.Bool
	var callers sync.WaitGroup
	for _, key := range []string{"a", "b", "c", "d"} {
		callers.Go(func() {
			for !over.Load() {
				if _, err := app.Add(t.Context(), key, 1); err != nil {
					t.Errorf("a call of another user has failed: %v", err)
					return
				}
			}
		})
	}
	cert, err := certs.Read(stolen)
	if err != nil {
		t.Fatal(err)
	}
	if err := direct.Of(app).Change(t.Context(), clusterop.Revoke{Serial: certs.SerialOf(cert), Ends: cert.NotAfter.UnixMilli()}); err != nil {
		t.Error(err)
	}
	for port, conn := range open {
		// They have ended by now. The deadline is less than a node waits for silent clients.
		if err := conn.SetReadDeadline(time.Now().Add(5 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: the connection is still open", port)
		}
		if err := knock(conn.RemoteAddr().String(), thief); err == nil {
			t.Errorf("%s: a new connection is accepted", port)
		}
	}
	over.Store(true)
	callers.Wait()
}
