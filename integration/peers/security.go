package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	launcher "github.com/ringraft/ringraft/integration/testkit/cluster"
)

// security has the certificates and the password of the running system. nil means that it has neither.
type security struct {
	certs    string // directory
	password string
	tls      *tls.Config // of clients
}

// secured starts a system with TLS and a password.
func secured(start starter) starter {
	return func(ctx context.Context, l *lab) (*cluster, error) {
		s, err := newSecurity(ctx, l)
		if err != nil {
			return nil, err
		}
		l.security = s
		l.undo = append(l.undo, func() { l.security = nil })
		return start(ctx, l)
	}
}

func newSecurity(ctx context.Context, l *lab) (*security, error) {
	dir, err := l.directory()
	if err != nil {
		return nil, err
	}
	const host = launcher.Localhost
	for _, args := range [][]string{{"cert", "cluster", "n1=" + host, "n2=" + host, "n3=" + host}, {"cert", "user", "admin"}} {
		cmd := exec.CommandContext(ctx, l.tools[ringraft].program, args...)
		cmd.Dir = dir
		if _, err := outputOf("making certificates", cmd); err != nil {
			return nil, err
		}
	}
	s := &security{certs: filepath.Join(dir, "certs"), password: rand.Text(), tls: &tls.Config{RootCAs: x509.NewCertPool(), ServerName: host}}
	authority, err := os.ReadFile(s.authority())
	if err != nil {
		return nil, err
	}
	valid := s.tls.RootCAs.AppendCertsFromPEM(authority)
	if !valid {
		return nil, fmt.Errorf("%s has no certificate", s.authority())
	}
	return s, nil
}

func (s *security) authority() string { return filepath.Join(s.certs, "ca.crt") }

func (s *security) nodeFlags(id string) []string {
	if s == nil {
		return nil
	}
	return []string{"--certs", filepath.Join(s.certs, "node-"+id), "--requirepass", s.password}
}

func (s *security) redisFlags(port string) []string {
	if s == nil {
		return []string{"--port", port}
	}
	own := filepath.Join(s.certs, "node-n1")
	return []string{
		"--port", "0", "--tls-port", port, "--tls-cert-file", own + "/tls.crt", "--tls-key-file", own + "/tls.key", "--tls-ca-cert-file", s.authority(),
		"--tls-auth-clients", "no", "--tls-replication", "yes", "--requirepass", s.password, "--masterauth", s.password,
	}
}

func (s *security) benchmarkFlags() []string {
	if s == nil {
		return nil
	}
	return []string{"--tls", "--cacert", s.authority(), "-a", s.password}
}

// environment is that of Ringraft's command line.
func (s *security) environment() []string {
	if s == nil {
		return os.Environ()
	}
	return append(os.Environ(), "RINGRAFT_CERTS="+filepath.Join(s.certs, "user-admin"), "RINGRAFT_USER=default", "RINGRAFT_SECRET="+s.password)
}
