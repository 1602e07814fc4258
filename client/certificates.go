package client

import (
	"cmp"
	"crypto/tls"
	"log/slog"

	"github.com/ringraft/ringraft/transport/certs"
)

// LoadCerts returns the [Config].TLS for the certificates in a directory, as `ringraft cert user` makes them. ca.crt
// is the CA of the cluster. tls.crt and tls.key are the client's certificate, which is optional.
//
// If the client's certificate changes, new connections use the new one. If the CA changes, make a new client. logger
// gets problems with changed files. nil discards them.
func LoadCerts(dir string, logger *slog.Logger) (*tls.Config, error) {
	d, err := certs.Open(dir, cmp.Or(logger, slog.New(slog.DiscardHandler)))
	if err != nil {
		return nil, err
	}
	return d.Client(), nil
}
