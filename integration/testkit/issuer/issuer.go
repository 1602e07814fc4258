// Package issuer makes certificates for tests.
package issuer

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/ringraft/ringraft/transport/certs"
)

// Issuer makes the certificates of one cluster.
type Issuer struct {
	t  testing.TB
	ca *certs.Authority
}

// New returns an issuer with a CA of its own. It ends with the test.
func New(t testing.TB) Issuer {
	t.Helper()
	dir := t.TempDir()
	if err := certs.NewAuthority(dir, 100*24*time.Hour); err != nil {
		t.Fatal(err)
	}
	ca, err := certs.OpenAuthority(dir)
	if err != nil {
		t.Fatal(err)
	}
	return Issuer{t, ca}
}

// Issue returns the directory of a new certificate, see [certs.Authority.Issue].
func (i Issuer) Issue(name certs.Name, life time.Duration, hosts ...string) string {
	i.t.Helper()
	dir := filepath.Join(i.t.TempDir(), "own")
	if err := i.ca.Issue(dir, name, hosts, life); err != nil {
		i.t.Fatal(err)
	}
	return dir
}
