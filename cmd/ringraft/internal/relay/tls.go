package relay

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
)

// LoadTLS returns the configuration for a target, from files in PEM. Each name may be empty. Without ca, the CAs of the system are trusted.
// Without key, it is in the file cert. The client's certificate is read for each connection, so it can be renewed.
func LoadTLS(ca, cert, key string) (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	if ca != "" {
		pem, err := os.ReadFile(ca)
		if err != nil {
			return nil, fmt.Errorf("reading the CA: %w", err)
		}
		if cfg.RootCAs = x509.NewCertPool(); !cfg.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("reading the CA: %q has no certificate in PEM", ca)
		}
	}
	if cert == "" {
		return cfg, nil
	}
	cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(cert, cmp.Or(key, cert))
		if err != nil {
			return nil, fmt.Errorf("reading the client's certificate: %w", err)
		}
		return &pair, nil
	}
	_, err := cfg.GetClientCertificate(nil)
	return cfg, err
}
