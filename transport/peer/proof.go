package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	secured "github.com/ringraft/ringraft/internal/net/stream"
)

// proof is what the certificate at the other end of a connection proves. See decision 0029.
type proof struct {
	secured bool   // there is one; otherwise nothing is proved, and everything believed
	node    string // the id of the node in the certificate
	problem error  // why the certificate is not valid
}

// allows returns nil if the other end may say that it is this node.
func (p proof) allows(node string) error {
	switch {
	case !p.secured:
		return nil
	case p.problem != nil:
		return p.problem
	case p.node != node:
		return fmt.Errorf("the certificate is for node %q, not for node %q", p.node, node)
	}
	return nil
}

// serverEnd returns a connection from another node, with TLS if this node has certificates.
func (n *Network) serverEnd(conn net.Conn) net.Conn {
	if n.tls == nil {
		return conn
	}
	return n.tls.Server(conn)
}

// clientEnd is serverEnd for a connection to another node.
func (n *Network) clientEnd(conn net.Conn) net.Conn {
	if n.tls == nil {
		return conn
	}
	return n.tls.Client(conn)
}

// prove does the TLS handshake, if the connection has TLS. The error means that the other end proved
// nothing at all.
func (n *Network) prove(s *stream) (proof, error) {
	conn, ok := s.Conn.(*secured.Secured)
	if !ok {
		return proof{}, nil
	}
	ctx, cancel := context.WithDeadline(n.ctx, s.until)
	defer cancel()
	err := conn.Handshake(ctx)
	if errors.As(err, new(tls.RecordHeaderError)) {
		return proof{}, fmt.Errorf("the other end does not use TLS, and this node has certificates: start all nodes with them: %w", err)
	}
	if err != nil {
		return proof{}, fmt.Errorf("TLS handshake: %w", err)
	}
	p := proof{secured: true}
	p.node, p.problem = n.cfg.Certs.Node(conn.ConnectionState())
	return p, nil
}

// endWithCertificate closes the connection when the certificate of the other end ends.
func (s *stream) endWithCertificate() {
	if conn, ok := s.Conn.(*secured.Secured); ok {
		conn.EndWithCertificate()
	}
}
