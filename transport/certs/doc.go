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
package certs
