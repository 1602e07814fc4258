package certs

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/ringraft/ringraft/placement"
)

// ErrRevoked is why nodes refuse a certificate that is in the cluster map.
var ErrRevoked = errors.New("the certificate was revoked: issue a new one with ringraft cert")

// revocations are the certificates that are refused, and the open connections of all others.
type revocations struct {
	mu      sync.Mutex
	serials map[string]bool
	open    map[*connection]struct{}
}

// connection is one whose other end has a certificate.
type connection struct {
	serial string
	end    func()
}

// Read reads a certificate from its file, or from the directory that has it.
func Read(path string) (*x509.Certificate, error) {
	if at, err := os.Stat(path); err == nil && at.IsDir() {
		path = filepath.Join(path, certFile)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(text)
	if block == nil || block.Type != "CERTIFICATE" {
		return nil, fmt.Errorf("%s has no certificate", path)
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return cert, nil
}

// SerialOf returns the serial number of a certificate in hexadecimal.
func SerialOf(cert *x509.Certificate) string { return cert.SerialNumber.Text(16) }

// Own returns the certificate that is in use now, as the cluster map has it.
func (d *Directory) Own() placement.Certificate {
	cert := d.current().own.Leaf
	return placement.Certificate{Serial: SerialOf(cert), Ends: cert.NotAfter.UnixMilli(), Node: NameOf(cert).Node}
}

// Revoke refuses these certificates, and no others, from now on. It ends their connections.
func (d *Directory) Revoke(all []placement.Certificate) {
	r := &d.revocations
	var ended []*connection
	r.mu.Lock()
	r.serials = make(map[string]bool, len(all))
	for _, one := range all {
		r.serials[one.Serial] = true
	}
	for c := range r.open {
		if r.serials[c.serial] {
			ended = append(ended, c)
		}
	}
	r.mu.Unlock()
	for _, c := range ended {
		c.end()
	}
}

// Follow calls end when the certificate of a connection is revoked, unless release is called first. If it is revoked already, end
// runs at once, on a goroutine.
func (d *Directory) Follow(cert *x509.Certificate, end func()) (release func()) {
	r, c := &d.revocations, &connection{SerialOf(cert), end}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.serials[c.serial] {
		go end()
		return func() {}
	}
	if r.open == nil {
		r.open = map[*connection]struct{}{}
	}
	r.open[c] = struct{}{}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.open, c)
	}
}

// checkRevoked returns an error if the certificate of the other end is revoked.
func (d *Directory) checkRevoked(state tls.ConnectionState) error {
	if len(state.PeerCertificates) > 0 && d.isRevoked(SerialOf(state.PeerCertificates[0])) {
		return ErrRevoked
	}
	return nil
}

func (d *Directory) isRevoked(serial string) bool {
	d.revocations.mu.Lock()
	defer d.revocations.mu.Unlock()
	return d.revocations.serials[serial]
}
