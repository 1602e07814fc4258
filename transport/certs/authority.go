package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"time"
)

// The names of the files.
const (
	authorityFile = "ca.crt"
	certFile      = "tls.crt"
	keyFile       = "tls.key"

	authorityKeyFile = "ca.key" // only where certificates are made
)

// clockSkew is how long before now a certificate begins to be valid, for machines whose clocks are
// behind.
const clockSkew = time.Hour

// Authority is the CA of a cluster. It signs certificates.
type Authority struct {
	cert *x509.Certificate
	pem  []byte
	key  crypto.Signer
}

// NewAuthority makes the CA of a cluster, and writes ca.crt and ca.key into the directory. It
// overwrites no file.
func NewAuthority(dir string, life time.Duration) error {
	key, err := newKey()
	if err != nil {
		return err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Ringraft CA"}, NotBefore: time.Now().Add(-clockSkew), NotAfter: time.Now().Add(life),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	cert, err := sign(template, template, key, key)
	if err != nil {
		return err
	}
	return write(dir, map[string][]byte{authorityFile: cert, authorityKeyFile: keyPEM(key)})
}

// OpenAuthority reads the CA that NewAuthority has written.
func OpenAuthority(dir string) (*Authority, error) {
	text, err := os.ReadFile(filepath.Join(dir, authorityFile))
	if err != nil {
		return nil, err
	}
	keyText, err := os.ReadFile(filepath.Join(dir, authorityKeyFile))
	if err != nil {
		return nil, err
	}
	pair, err := keyPair(text, keyText)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return &Authority{cert: pair.Leaf, pem: text, key: pair.PrivateKey.(crypto.Signer)}, nil
}

// Issue makes a certificate for name, and writes it with its key and the CA's certificate into the
// directory. It overwrites no file. hosts are the names and IP addresses by which clients reach a node.
// localhost is always among them. The certificate ends after life, or with the CA.
func (a *Authority) Issue(dir string, name Name, hosts []string, life time.Duration) error {
	files, err := a.issue(name, hosts, life)
	if err != nil {
		return err
	}
	return write(dir, files)
}

// issue returns the files of a new certificate, by their names.
func (a *Authority) issue(name Name, hosts []string, life time.Duration) (map[string][]byte, error) {
	if err := name.check(); err != nil {
		return nil, err
	}
	key, err := newKey()
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name.String()}, URIs: []*url.URL{name.uri()},
		NotBefore: time.Now().Add(-clockSkew), NotAfter: time.Now().Add(life),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if template.NotAfter.After(a.cert.NotAfter) {
		template.NotAfter = a.cert.NotAfter
	}
	if name.Node != "" {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
		for _, host := range append([]string{"localhost", "127.0.0.1", "::1"}, hosts...) {
			if ip := net.ParseIP(host); ip != nil {
				template.IPAddresses = append(template.IPAddresses, ip)
			} else {
				template.DNSNames = append(template.DNSNames, host)
			}
		}
	}
	cert, err := sign(template, a.cert, key, a.key)
	return map[string][]byte{authorityFile: a.pem, certFile: cert, keyFile: keyPEM(key)}, err
}

// newKey returns a key for ECDSA with P-256, which all programs with TLS 1.3 know.
func newKey() (*ecdsa.PrivateKey, error) { return ecdsa.GenerateKey(elliptic.P256(), rand.Reader) }

func sign(template, parent *x509.Certificate, key *ecdsa.PrivateKey, signer crypto.Signer) ([]byte, error) {
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		return nil, fmt.Errorf("signing a certificate for %s: %w", template.Subject.CommonName, err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), nil
}

func keyPEM(key *ecdsa.PrivateKey) []byte {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		panic(err) // it knows all keys of newKey
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}

// MakeRoom makes a directory for a new certificate. It refuses one that has a certificate.
func MakeRoom(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, name := range fileNames {
		if _, err := os.Lstat(filepath.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
			return errTaken(filepath.Join(dir, name))
		}
	}
	return nil
}

func errTaken(path string) error {
	return fmt.Errorf("%s is there already, and is not overwritten: choose another directory", path)
}

// write writes files that only their owner can read. If one of them is there already, it changes
// nothing.
func write(dir string, files map[string][]byte) (err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	var written []string
	defer func() {
		if err != nil {
			for _, path := range written {
				err = errors.Join(err, os.Remove(path))
			}
		}
	}()
	for name, text := range files {
		path := filepath.Join(dir, name)
		f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if errors.Is(err, fs.ErrExist) {
			return errTaken(path)
		}
		if err != nil {
			return err
		}
		written = append(written, path)
		_, err = f.Write(text)
		if err = errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	return nil
}
