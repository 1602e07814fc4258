package certs

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// lookInterval is how long certificates are used before the files are read again.
const lookInterval = time.Second

// Directory has the certificates of one node or user. It reads the files again when a connection is
// made, at most once in a second. While new files do not fit together, the last good ones are used. So
// a new certificate needs no restart, and no open connection ends.
type Directory struct {
	path     string
	paths    [3]string // of the CA, the certificate and its key; "": there is none
	external bool      // the files are not those of ringraft cert, see [OpenFiles]
	log      *slog.Logger

	revocations revocations

	mu     sync.Mutex
	looked time.Time // when the files were read
	files  [3][]byte // as they were read, see fileNames
	now    content
}

var fileNames = [3]string{authorityFile, certFile, keyFile}

// content is what the files say.
type content struct {
	authorities    *x509.CertPool
	authoritiesPEM []byte
	own            tls.Certificate // without a certificate if only ca.crt is there
}

// Open reads the certificates in a directory. A program that only connects can do without tls.crt and
// tls.key.
func Open(path string, log *slog.Logger) (*Directory, error) {
	d := &Directory{path: path, log: log}
	for i, name := range fileNames {
		d.paths[i] = filepath.Join(path, name)
	}
	return d.open()
}

// OpenFiles reads PEM files of any CA, for a [Port]. Either ca, or cert and key, may be "". cert may have intermediate certificates.
func OpenFiles(ca, cert, key string, log *slog.Logger) (*Directory, error) {
	d := &Directory{path: cmp.Or(cert, ca), paths: [3]string{ca, cert, key}, external: true, log: log}
	return d.open()
}

func (d *Directory) open() (*Directory, error) {
	files, err := d.read()
	if err != nil {
		return nil, err
	}
	d.files, d.looked = files, time.Now()
	d.now, err = d.parse(files)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.path, err)
	}
	return d, nil
}

func (d *Directory) read() (files [3][]byte, err error) {
	for i, path := range d.paths {
		if path == "" {
			continue
		}
		text, err := os.ReadFile(path)
		required := i == 0 || d.external
		if err != nil && (required || !errors.Is(err, fs.ErrNotExist)) {
			return files, err
		}
		files[i] = bytes.TrimPrefix(text, []byte("\ufeff"))
	}
	return files, nil
}

func (d *Directory) parse(files [3][]byte) (content, error) {
	c := content{authorities: x509.NewCertPool(), authoritiesPEM: files[0]}
	found := c.authorities.AppendCertsFromPEM(files[0])
	if !found && d.paths[0] != "" {
		return c, fmt.Errorf("%s has no certificate", filepath.Base(d.paths[0]))
	}
	if files[1] == nil && files[2] == nil {
		return c, nil
	}
	var err error
	c.own, err = keyPair(files[1], files[2])
	return c, err
}

func keyPair(cert, key []byte) (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return pair, fmt.Errorf("the certificate and its key: %w", err)
	}
	return pair, nil
}

// Reload reads the files now, and logs which certificate is in use.
func (d *Directory) Reload() {
	d.mu.Lock()
	d.looked = time.Time{}
	d.mu.Unlock()
	log := d.log.With("certs", d.path)
	if own := d.current().own.Leaf; own != nil {
		log = log.With("ends", own.NotAfter)
	}
	log.Info("certificates were read again")
}

// current returns what the files say now.
func (d *Directory) current() content {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.looked) < lookInterval {
		return d.now
	}
	d.looked = time.Now()
	files, err := d.read()
	if slices.EqualFunc(files[:], d.files[:], bytes.Equal) {
		return d.now
	}
	d.files = files
	var next content
	if err == nil {
		next, err = d.parse(files)
	}
	if err == nil && !d.external && next.name() != d.now.name() {
		err = fmt.Errorf("they are for %s, not for %s", next.name(), d.now.name())
	}
	if err != nil {
		d.log.Warn("new certificates cannot be used, so the old ones stay in use", "certs", d.path, "err", err)
		return d.now
	}
	d.log.Info("certificates have changed", "certs", d.path)
	d.now = next
	return next
}

// name returns whose certificates these are, or an empty name.
func (c content) name() Name {
	if c.own.Leaf == nil {
		return Name{}
	}
	return NameOf(c.own.Leaf)
}

// Name returns whose certificates these are, or an empty name.
func (d *Directory) Name() Name { return d.current().name() }

// Server returns the configuration for a port for clients. Clients may have a certificate, and it must
// then be valid.
func (d *Directory) Server() *tls.Config {
	return resuming(d, func() *tls.Config {
		now := d.base()
		now.ClientAuth, now.ClientCAs = tls.VerifyClientCertIfGiven, d.current().authorities
		now.VerifyConnection = d.checkRevoked
		return now
	})
}

// Client returns the configuration for connections to such a port. It accepts the CAs that the files
// have now. Own certificates are read again.
func (d *Directory) Client() *tls.Config {
	c := d.base()
	c.RootCAs = d.current().authorities
	return c
}

// Peers returns the configuration for connections between nodes, for both ends. The other end must
// have a certificate, of which package tls verifies only that it has the key. [Directory.Node]
// verifies the rest: nodes have ids, not host names, and the other end can be told in words what is
// wrong.
func (d *Directory) Peers() *tls.Config {
	c := d.base()
	c.ClientAuth, c.InsecureSkipVerify = tls.RequireAnyClientCert, true
	return c
}

func (d *Directory) base() *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		GetCertificate:         func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return new(d.current().own), nil },
		GetClientCertificate:   func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return new(d.current().own), nil },
		SessionTicketsDisabled: true, // between nodes, nothing may arrive unread; for clients, see resuming

		DynamicRecordSizingDisabled: true, // messages are large, or come in bursts
	}
}

// Node verifies the certificate of the other end of a connection between nodes, and returns the id of
// the node that it is for.
func (d *Directory) Node(state tls.ConnectionState) (id string, err error) {
	if len(state.PeerCertificates) == 0 {
		return "", errors.New("there is no certificate")
	}
	cert, between := state.PeerCertificates[0], x509.NewCertPool()
	for _, c := range state.PeerCertificates[1:] {
		between.AddCert(c)
	}
	_, err = cert.Verify(x509.VerifyOptions{
		Roots: d.current().authorities, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, // only nodes have it
	})
	if err != nil {
		return "", fmt.Errorf("the certificate is not valid: %w", err)
	}
	if id = NameOf(cert).Node; id == "" {
		return "", errors.New("the certificate is not that of a node")
	}
	return id, d.checkRevoked(state)
}
