// Package certs makes the certificates of a cluster, and reads them for TLS.
//
// A cluster has a certificate authority (CA) of its own. The CA signs a certificate for each node and
// user. The certificate has the name as a URI: ringraft:///node/n2 or ringraft:///user/app. The name
// has no cluster in it, because the CA says which cluster it is. See decision 0029.
//
// The certificates of a node or user are in a directory, in files with the names that Kubernetes and
// cert-manager use:
//
//	ca.crt   the certificate of the CA, or of several CAs
//	tls.crt  the own certificate
//	tls.key  its key
//
// # The checks of certificates
//
//   - Nodes check each other's node name, not the host name. They do so right after the TLS handshake, so that a refusal can give its
//     reason in words.
//   - Clients check the host name. Their own certificate is optional, but must be valid.
//   - ca.crt, tls.crt and tls.key are reloaded for new connections, at most once a second.
//   - A connection ends when the other side's certificate expires.
//   - We use only TLS 1.3, without session tickets, which would skip the certificate check.
//
// # Invitations and revocation
//
// Tokens. ringraft cert invite n4 makes a certificate, and encrypts the files with a key that only the token has. The cluster keeps them
// for an hour, and hands them out once, without a login. No node has the CA's key.
//
// The new node cannot verify the node that it asks, and need not. It sends only a hash of the token, and forged files would not decrypt.
//
// Revocation. The cluster map lists revoked serial numbers until they expire. ringraft cert revoke returns when all reachable nodes know,
// and they close the affected connections. Each node records its certificate in the map, so removing even a dead node revokes it.
package certs
