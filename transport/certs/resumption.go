package certs

import "crypto/tls"

// resuming returns the configuration of a port whose clients may resume their sessions. forClient returns that of one handshake. cluster
// knows the revoked certificates, and may be nil.
//
// A ticket holds the client's certificates. Package tls ignores it if one of them has expired, or if their CA is no longer trusted. The
// keys of tickets are in memory only, and each port has its own.
func resuming(cluster *Directory, forClient func() *tls.Config) *tls.Config {
	keys := new(tls.Config)
	wrap := func(state tls.ConnectionState, session *tls.SessionState) ([]byte, error) {
		if len(state.PeerCertificates) > 0 {
			session.Extra = [][]byte{[]byte(SerialOf(state.PeerCertificates[0]))}
		}
		return keys.EncryptTicket(state, session)
	}
	unwrap := func(ticket []byte, state tls.ConnectionState) (*tls.SessionState, error) {
		session, err := keys.DecryptTicket(ticket, state)
		hasCertificate := session != nil && len(session.Extra) > 0
		if hasCertificate && cluster != nil && cluster.isRevoked(string(session.Extra[0])) {
			return nil, nil // a full handshake lets the client show a new certificate
		}
		return session, err
	}
	port := forClient()
	port.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		now := forClient()
		now.SessionTicketsDisabled = false
		now.WrapSession = wrap
		now.UnwrapSession = unwrap
		return now, nil
	}
	return port
}
