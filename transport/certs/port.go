package certs

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
)

// Port describes a port for clients that may use certificates of another CA than the cluster's. That CA is trusted only on this port,
// and only to admit clients. If the cluster has a CA, no other one can name a user or node.
type Port struct {
	Cluster    *Directory // the node's certificates, or nil
	Own        *Directory // the certificate that the port shows; nil: that of Cluster
	Clients    *Directory // more CAs for clients, or nil
	ClientAuth tls.ClientAuthType
	MinVersion uint16
}

// Config returns the port's configuration. Each handshake uses what the files say then.
func (p Port) Config() *tls.Config {
	own := cmp.Or(p.Own, p.Cluster)
	return resuming(p.Cluster, func() *tls.Config {
		now := own.base()
		now.MinVersion = p.MinVersion
		now.ClientAuth = p.ClientAuth
		now.ClientCAs = p.authorities()
		now.VerifyConnection = p.verify
		return now
	})
}

// authorities never returns nil, which would mean the system's CAs.
func (p Port) authorities() *x509.CertPool {
	switch {
	case p.Cluster == nil && p.Clients == nil:
		return x509.NewCertPool()
	case p.Cluster == nil || p.Clients == nil:
		return cmp.Or(p.Cluster, p.Clients).current().authorities
	}
	both := p.Clients.current().authorities.Clone()
	both.AppendCertsFromPEM(p.Cluster.current().authoritiesPEM)
	return both
}

// verify runs after package tls has verified the client's certificate against the authorities.
func (p Port) verify(state tls.ConnectionState) error {
	if p.Cluster == nil || len(state.PeerCertificates) == 0 {
		return nil
	}
	named := NameOf(state.PeerCertificates[0]) != Name{}
	if named && !slices.ContainsFunc(state.VerifiedChains, p.endsAtClusterCA) {
		return errors.New("the certificate names a user or node, but the cluster's CA has not issued it")
	}
	return p.Cluster.checkRevoked(state)
}

func (p Port) endsAtClusterCA(chain []*x509.Certificate) bool {
	root := chain[len(chain)-1]
	_, err := root.Verify(x509.VerifyOptions{Roots: p.Cluster.current().authorities, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	return err == nil
}
