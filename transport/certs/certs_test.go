package certs

import (
	"context"
	"crypto/tls"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// maker makes certificates of one cluster.
type maker struct {
	t  *testing.T
	ca *Authority
}

func newMaker(t *testing.T) maker {
	t.Helper()
	dir := t.TempDir()
	if err := NewAuthority(dir, 100*24*time.Hour); err != nil {
		t.Fatal(err)
	}
	ca, err := OpenAuthority(dir)
	if err != nil {
		t.Fatal(err)
	}
	return maker{t, ca}
}

// issue returns the directory of a new certificate.
func (m maker) issue(name Name, life time.Duration, hosts ...string) string {
	m.t.Helper()
	dir := filepath.Join(m.t.TempDir(), "own")
	if err := m.ca.Issue(dir, name, hosts, life); err != nil {
		m.t.Fatal(err)
	}
	return dir
}

// journal is a log that is read while others write it.
type journal struct {
	mu   sync.Mutex
	text strings.Builder
}

func (j *journal) Write(p []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(p)
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.String()
}

func open(t *testing.T, path string) (*Directory, *journal) {
	t.Helper()
	log := new(journal)
	d, err := Open(path, slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	return d, log
}

// shake makes a connection, and returns what the server sees, and what both ends say of it.
func shake(t *testing.T, client, server *tls.Config) (seen *tls.Conn, clientErr, serverErr error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	a, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	b, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	far := tls.Server(b, server)
	done := make(chan error, 1)
	go func() {
		defer b.Close()
		done <- far.Handshake()
	}()
	if clientErr = tls.Client(a, client).Handshake(); clientErr != nil {
		a.Close()
	}
	serverErr = <-done
	return far, clientErr, serverErr
}

func TestNodesKnowEachOtherByTheirCertificates(t *testing.T) {
	t.Parallel()
	ours, theirs := newMaker(t), newMaker(t)
	for name, test := range map[string]struct{ certs, id, problem string }{
		"a node":             {ours.issue(Name{Node: "n2"}, time.Hour), "n2", ""},
		"of another cluster": {theirs.issue(Name{Node: "n2"}, time.Hour), "", "unknown authority"},
		"a user":             {ours.issue(Name{User: "n2"}, time.Hour), "", "incompatible key usage"},
		"expired":            {ours.issue(Name{Node: "n2"}, -time.Minute), "", "expired"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n1, _ := open(t, ours.issue(Name{Node: "n1"}, time.Hour))
			other, _ := open(t, test.certs)
			conn, near, far := shake(t, other.Peers(), n1.Peers())
			if near != nil || far != nil {
				t.Fatalf("the handshake failed: %v, %v", near, far)
			}
			id, err := n1.Node(conn.ConnectionState())
			if id != test.id || (err == nil) != (test.problem == "") || err != nil && !strings.Contains(err.Error(), test.problem) {
				t.Errorf("node %q, %v; want %q, %q", id, err, test.id, test.problem)
			}
		})
	}
}

func TestNodesWantACertificate(t *testing.T) {
	t.Parallel()
	n1, _ := open(t, newMaker(t).issue(Name{Node: "n1"}, time.Hour))
	if _, _, err := shake(t, &tls.Config{InsecureSkipVerify: true}, n1.Peers()); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("err = %v", err)
	}
}

func TestClientsMayHaveACertificate(t *testing.T) {
	t.Parallel()
	ours, theirs := newMaker(t), newMaker(t)
	node := ours.issue(Name{Node: "n1"}, time.Hour, "10.1.2.3", "n1.example")
	without := t.TempDir()
	if err := os.CopyFS(without, os.DirFS(node)); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.Remove(filepath.Join(without, certFile)), os.Remove(filepath.Join(without, keyFile))); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		certs, host string
		user        string
		refused     string // by either end
	}{
		"with one":                {ours.issue(Name{User: "app"}, time.Hour), "n1.example", "app", ""},
		"by address":              {ours.issue(Name{User: "app"}, time.Hour), "10.1.2.3", "app", ""},
		"on the same machine":     {ours.issue(Name{User: "app"}, time.Hour), "localhost", "app", ""},
		"without one":             {without, "n1.example", "", ""},
		"a wrong host":            {without, "n2.example", "", "not n2.example"},
		"an expired one":          {ours.issue(Name{User: "app"}, -time.Minute), "n1.example", "", "expired"},
		"one of another cluster":  {theirs.issue(Name{User: "app"}, time.Hour), "n1.example", "", "unknown authority"},
		"a node's, which is none": {ours.issue(Name{Node: "n2"}, time.Hour), "n1.example", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n1, _ := open(t, node)
			other, _ := open(t, test.certs)
			cfg := other.Client()
			cfg.ServerName = test.host
			conn, near, far := shake(t, cfg, n1.Server())
			if err := errors.Join(near, far); (err == nil) != (test.refused == "") || err != nil && !strings.Contains(err.Error(), test.refused) {
				t.Fatalf("err = %v, want %q", err, test.refused)
			}
			if test.refused == "" && OriginOf(conn).User != test.user {
				t.Errorf("user %q, want %q", OriginOf(conn).User, test.user)
			}
		})
	}
}

func TestCertificatesAreReadAgain(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMaker(t)
		dir := m.issue(Name{Node: "n1"}, time.Hour)
		d, log := open(t, dir)
		serial := func() string { return d.current().own.Leaf.SerialNumber.String() }
		replace := func(from string, names ...string) {
			for _, name := range names {
				text, err := os.ReadFile(filepath.Join(from, name))
				if err == nil {
					err = os.WriteFile(filepath.Join(dir, name), text, 0o600)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(lookInterval)
		}
		first, next := serial(), m.issue(Name{Node: "n1"}, time.Hour)
		replace(next, certFile)
		_ = serial() // and is not logged again
		if serial() != first || strings.Count(log.String(), "cannot be used") != 1 {
			t.Errorf("a certificate without its key is used, or the log is wrong: %s", log)
		}
		replace(next, keyFile)
		second := serial()
		if second == first {
			t.Error("the new certificate is not used")
		}
		replace(m.issue(Name{Node: "n2"}, time.Hour), certFile, keyFile)
		if serial() != second || !strings.Contains(log.String(), "they are for node n2, not for node n1") {
			t.Errorf("the certificate of another node is used, or the log is wrong: %s", log)
		}
	})
}

func TestCertificateThatEndsIsLoggedOnce(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		d, log := open(t, newMaker(t).issue(Name{Node: "n1"}, 40*24*time.Hour))
		ctx, stop := context.WithCancel(t.Context())
		var watch sync.WaitGroup
		watch.Go(func() { d.Watch(ctx) })
		for _, test := range []struct{ days, warnings, errors int }{{9, 0, 0}, {2, 1, 0}, {28, 1, 0}, {2, 1, 1}, {9, 1, 1}} {
			time.Sleep(time.Duration(test.days) * 24 * time.Hour)
			synctest.Wait()
			if w, e := strings.Count(log.String(), "level=WARN"), strings.Count(log.String(), "level=ERROR"); w != test.warnings || e != test.errors {
				t.Errorf("after %d more days there are %d warnings and %d errors, want %d and %d", test.days, w, e, test.warnings, test.errors)
			}
		}
		stop()
		watch.Wait()
	})
}

func TestFilesAreSecretAndNeverOverwritten(t *testing.T) {
	t.Parallel()
	m := newMaker(t)
	dir := m.issue(Name{Node: "n1"}, time.Hour)
	before := contents(t, dir)
	if err := os.Remove(filepath.Join(dir, authorityFile)); err != nil {
		t.Fatal(err)
	}
	delete(before, authorityFile)
	if err := m.ca.Issue(dir, Name{Node: "n1"}, nil, time.Hour); err == nil || !strings.Contains(err.Error(), "is there already") {
		t.Errorf("err = %v", err)
	}
	if after := contents(t, dir); !maps.Equal(before, after) {
		t.Errorf("files changed: %v, want %v", slices.Collect(maps.Keys(after)), slices.Collect(maps.Keys(before)))
	}
	info, err := os.Stat(filepath.Join(dir, keyFile))
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
}

func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, path))
		files[path] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestCertificatesEndWithTheirCA(t *testing.T) {
	t.Parallel()
	m := newMaker(t)
	d, _ := open(t, m.issue(Name{Node: "n1"}, 1000*24*time.Hour))
	if end := d.current().own.Leaf.NotAfter; end.After(m.ca.cert.NotAfter) {
		t.Errorf("it ends %v, after the CA, %v", end, m.ca.cert.NotAfter)
	}
}

func TestNamesAreChecked(t *testing.T) {
	t.Parallel()
	m := newMaker(t)
	for _, name := range []Name{{}, {Node: "a/b"}, {User: "a b"}, {User: strings.Repeat("x", 65)}} {
		if err := m.ca.Issue(filepath.Join(t.TempDir(), "x"), name, nil, time.Hour); err == nil {
			t.Errorf("%q was taken", name)
		}
	}
}
