package certs

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/placement"
)

// buffered takes a whole write from a pipe, as a socket does.
type buffered struct {
	net.Conn
	in *bufio.Reader
}

func (c buffered) Read(p []byte) (int, error) { return c.in.Read(p) }

// visit connects a client that reads its ticket, and says how the server has admitted it.
func visit(client, server *tls.Config) string {
	near, far := net.Pipe()
	_ = far.SetDeadline(time.Now().Add(time.Second)) // a pipe has no buffer for an alert
	var reading sync.WaitGroup
	defer reading.Wait()
	defer far.Close()
	reading.Go(func() {
		_, _ = io.Copy(io.Discard, tls.Client(buffered{near, bufio.NewReaderSize(near, 1<<16)}, client))
	})
	conn := tls.Server(far, server)
	if err := conn.Handshake(); err != nil {
		return "refused"
	}
	state := conn.ConnectionState()
	if state.DidResume {
		return "resumed " + NameOf(state.PeerCertificates[0]).User
	}
	return "verified"
}

func TestSessionsResumeWhileTheirCertificatesHold(t *testing.T) {
	t.Parallel()
	for change, want := range map[string]string{
		"nothing": "resumed shop", "expiry": "refused", "revocation": "refused", "renewal": "verified", "another CA": "refused",
	} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			bubble.Test(t, func(t *testing.T) {
				m := newMaker(t)
				node, _ := open(t, m.issue(Name{Node: "n1"}, 24*time.Hour, "localhost"))
				user, _ := open(t, m.issue(Name{User: "shop"}, time.Hour))
				server := Port{Cluster: node, ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: version}.Config()
				client := user.Client()
				client.ServerName = "localhost"
				client.MinVersion = version
				client.MaxVersion = version
				client.SessionTicketsDisabled = false
				client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
				visit(client, server)
				visit(client, server) // the next ticket comes from a resumed session
				switch change {
				case "expiry":
					time.Sleep(2 * time.Hour)
				case "revocation":
					node.Revoke([]placement.Certificate{user.Own()})
				case "renewal":
					node.Revoke([]placement.Certificate{user.Own()})
					renewed, _ := open(t, m.issue(Name{User: "shop"}, time.Hour))
					client.GetClientCertificate = renewed.Client().GetClientCertificate
				case "another CA":
					other, _ := open(t, newMaker(t).issue(Name{Node: "n1"}, time.Hour, "localhost"))
					if err := os.Rename(other.paths[0], node.paths[0]); err != nil {
						t.Fatal(err)
					}
					node.Reload()
				}
				got := visit(client, server)
				if got != want {
					t.Errorf("%s, after %s: got %q, want %q", tls.VersionName(version), change, got, want)
				}
			})
		}
	}
}
