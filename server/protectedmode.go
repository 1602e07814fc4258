package server

import (
	"io"
	"log/slog"
	"net"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/stream"
)

// Protected mode keeps other machines away from a Redis port while the cluster has no users. A check at the start cannot do that: a
// cluster must run to get users. It never loses its last user, so one check per connection is enough.

const (
	protectedAdvice = "set --requirepass, add a user, or allow everybody with --insecure"
	// refusalTimeout bounds the write of a refusal. A new socket takes it without blocking.
	refusalTimeout = 100 * time.Millisecond
)

type protectedListener struct {
	net.Listener
	anybody  func() *access.User // the user of a client that has not logged in
	log      *slog.Logger
	warnings stream.Throttle
}

func (n *Node) protect(l net.Listener) net.Listener {
	n.log.Info("protected mode: this port serves other machines only if the cluster has users", "address", l.Addr().String())
	return &protectedListener{Listener: l, log: n.log, anybody: func() *access.User { return n.shard.Users().Anybody() }}
}

func (l *protectedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(conn.RemoteAddr().String()) // "" is not loopback
		switch {
		case loopback(host):
			return conn, nil
		case l.anybody().Unknown():
			refuseClient(conn, "LOADING this node does not know the users of the cluster yet")
		case l.anybody().MayAll():
			if l.warnings.Allow() {
				l.log.Warn("a client was refused, because the cluster has no password: "+protectedAdvice, "remote", conn.RemoteAddr())
			}
			refuseClient(conn, "DENIED this port is in protected mode, because the cluster has no password: "+protectedAdvice)
		default:
			return conn, nil
		}
	}
}

// refuseClient sends an error and closes the connection. A client with TLS sees a failed handshake.
func refuseClient(conn net.Conn, why string) {
	defer conn.Close()
	// If these fail, the client is gone.
	_ = conn.SetWriteDeadline(time.Now().Add(refusalTimeout))
	_, _ = io.WriteString(conn, "-"+why+"\r\n")
}
