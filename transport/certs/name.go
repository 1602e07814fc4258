package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"strings"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/placement"
)

// Name is whose certificate it is. At most one field is set.
type Name struct {
	Node string // the id of a node
	User string
}

// String returns the name as people write it: node n2.
func (n Name) String() string {
	if n == (Name{}) {
		return "nobody"
	}
	return strings.Replace(n.path(), "/", " ", 1)
}

func (n Name) path() string {
	if n.Node != "" {
		return "node/" + n.Node
	}
	return "user/" + n.User
}

// check refuses names that are no ids. Users have names by the same rule as nodes.
func (n Name) check() error {
	id := n.Node + n.User
	if err := placement.CheckNodeID(id); err != nil {
		return fmt.Errorf("the name %.100q must have 1 to 64 of the characters A-Z, a-z, 0-9, '.', '_' and '-'", id)
	}
	return nil
}

func (n Name) uri() *url.URL { return &url.URL{Scheme: "ringraft", Path: "/" + n.path()} }

// NameOf returns whose certificate this is. The name is empty if the certificate has none of a node
// or user, or several. The caller must have verified the certificate.
func NameOf(cert *x509.Certificate) Name {
	if len(cert.URIs) != 1 || cert.URIs[0].Scheme != "ringraft" || cert.URIs[0].Host != "" {
		return Name{}
	}
	kind, id, _ := strings.Cut(strings.TrimPrefix(cert.URIs[0].Path, "/"), "/")
	name := Name{}
	switch kind {
	case "node":
		name.Node = id
	case "user":
		name.User = id
	}
	if name.check() != nil {
		return Name{}
	}
	return name
}

// OriginOf returns what a client's connection shows of its other end. One with TLS must have the configuration of [Directory.Server] or
// [Port], which verifies the certificate.
func OriginOf(conn net.Conn) access.Origin {
	address := conn.RemoteAddr()
	tcp, isTCP := address.(*net.TCPAddr)
	from := access.Origin{Address: fmt.Sprint(address), Local: !isTCP || tcp.IP.IsLoopback()}
	secured, hasTLS := conn.(interface{ ConnectionState() tls.ConnectionState })
	if !hasTLS {
		return from
	}
	state := secured.ConnectionState()
	if len(state.VerifiedChains) > 0 {
		from.Certified = true
		from.User = NameOf(state.PeerCertificates[0]).User
	}
	return from
}
