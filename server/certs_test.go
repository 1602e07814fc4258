package server_test

import (
	"bytes"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/issuer"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/transport/certs"
)

// start starts a node with these certificates, which is a cluster by itself.
func start(t *testing.T, certs string) *server.Node {
	t.Helper()
	n, err := server.New(server.Config{Certs: certs, Redis: "127.0.0.1:0", HTTP: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := n.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	return n
}

func load(t *testing.T, dir string) *tls.Config {
	t.Helper()
	cfg, err := client.LoadCerts(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// TestClientPortsTalkTLSOnly: a client without a certificate may come, one with a wrong certificate may not.
func TestClientPortsTalkTLSOnly(t *testing.T) {
	t.Parallel()
	ours, theirs := issuer.New(t), issuer.New(t)
	n := start(t, ours.Issue(certs.Name{Node: "n1"}, time.Hour))
	user := ours.Issue(certs.Name{User: "app"}, time.Hour)
	anonymous := load(t, user)
	anonymous.GetClientCertificate = nil
	foreign := load(t, theirs.Issue(certs.Name{User: "app"}, time.Hour))
	foreign.RootCAs = anonymous.RootCAs
	expired := load(t, ours.Issue(certs.Name{User: "app"}, -time.Minute))
	for name, test := range map[string]struct {
		cfg     *tls.Config
		refused string
	}{
		"a user":                      {load(t, user), ""},
		"nobody":                      {anonymous, ""},
		"a plain client":              {nil, "EOF"},
		"a user of another cluster":   {foreign, "unknown certificate authority"},
		"a user whose time is over":   {expired, "expired certificate"},
		"a client of another cluster": {load(t, theirs.Issue(certs.Name{User: "app"}, time.Hour)), "unknown authority"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, err := client.New(t.Context(), client.Config{Endpoints: []string{n.Native()}, TLS: test.cfg})
			if err == nil {
				defer c.Close()
				_, err = c.Set(t.Context(), "key", []byte("value"))
			}
			if (err == nil) != (test.refused == "") || err != nil && !strings.Contains(err.Error(), test.refused) {
				t.Errorf("err = %v, want %q", err, test.refused)
			}
			for _, address := range []string{n.Redis(), n.HTTP()} {
				if err := knock(address, test.cfg); (err == nil) != (test.refused == "") {
					t.Errorf("%s: err = %v, want %q", address, err, test.refused)
				}
			}
		})
	}
}

// knock sends a line that both Redis and HTTP answer.
func knock(address string, cfg *tls.Config) error {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	if cfg != nil {
		cfg = cfg.Clone()
		cfg.ServerName = "127.0.0.1"
		conn = tls.Client(conn, cfg)
	}
	if _, err := conn.Write([]byte("PING\r\n\r\n")); err != nil {
		return err
	}
	got := make([]byte, 5)
	n, err := conn.Read(got)
	if answer := string(got[:n]); err == nil && answer != "+PONG" && answer != "HTTP/" {
		err = errors.New("answered " + answer)
	}
	return err
}

// TestCertificatesAreReplacedUnderLoad: the connections end with the certificates of the node and the user, while they
// are used. No call fails.
func TestCertificatesAreReplacedUnderLoad(t *testing.T) {
	t.Parallel()
	const life = 2 * time.Second
	m := issuer.New(t)
	node, user := m.Issue(certs.Name{Node: "n1"}, time.Hour), m.Issue(certs.Name{User: "app"}, time.Hour)
	n := start(t, node)
	replace := func(life time.Duration) {
		for dir, name := range map[string]certs.Name{node: {Node: "n1"}, user: {User: "app"}} {
			next := m.Issue(name, life)
			for _, file := range []string{"tls.crt", "tls.key"} {
				if err := os.Rename(filepath.Join(next, file), filepath.Join(dir, file)); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	var c *client.Client
	for c == nil { // again if this machine was so slow that the certificates have ended
		replace(life)
		c, _ = client.New(t.Context(), client.Config{Endpoints: []string{n.Native()}, TLS: load(t, user)})
	}
	defer c.Close()
	end := time.Now().Add(life + time.Second)
	replace(time.Hour)
	var callers sync.WaitGroup
	for i := range 8 {
		callers.Go(func() {
			for key := string(rune('a' + i)); time.Now().Before(end); {
				if _, err := c.Add(t.Context(), key, 1); err != nil {
					t.Errorf("a call has failed: %v", err)
					return
				}
			}
		})
	}
	callers.Wait()
}

func TestNodeRefusesCertificatesThatAreNotItsOwn(t *testing.T) {
	t.Parallel()
	m := issuer.New(t)
	for dir, problem := range map[string]string{
		m.Issue(certs.Name{Node: "n2"}, time.Hour): "for node n2, not for node n1",
		m.Issue(certs.Name{User: "n1"}, time.Hour): "for user n1, not for node n1",
		t.TempDir(): "ca.crt",
	} {
		n, err := server.New(server.Config{Certs: dir})
		var wrong *server.ConfigError
		if !errors.As(err, &wrong) || wrong.Field != "Certs" || !strings.Contains(err.Error(), problem) {
			t.Errorf("err = %v, want %q", err, problem)
		}
		if err == nil {
			n.Close()
		}
	}
}

func TestCertificatesAllowEveryAddress(t *testing.T) {
	t.Parallel()
	dir := issuer.New(t).Issue(certs.Name{Node: "n1"}, time.Hour)
	n, err := server.New(server.Config{Certs: dir, Native: "0.0.0.0:0", AdvertiseNative: "cache1:11"})
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Close(); err != nil {
		t.Error(err)
	}
}

// TestOtherProgramsTalkTLS runs those that are installed.
func TestOtherProgramsTalkTLS(t *testing.T) {
	t.Parallel()
	m := issuer.New(t)
	n := start(t, m.Issue(certs.Name{Node: "n1"}, time.Hour))
	user := m.Issue(certs.Name{User: "app"}, time.Hour)
	ca, cert, key := filepath.Join(user, "ca.crt"), filepath.Join(user, "tls.crt"), filepath.Join(user, "tls.key")
	_, port, err := net.SplitHostPort(n.Redis())
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		args []string
		want string
	}{
		"redis-cli": {[]string{"-p", port, "--tls", "--cacert", ca, "--cert", cert, "--key", key, "client", "list"}, "user=app"},
		"curl":      {[]string{"--silent", "--show-error", "--cacert", ca, "https://" + n.HTTP() + "/-/health"}, "{"},
		"openssl":   {[]string{"s_client", "-connect", n.Native(), "-CAfile", ca, "-verify_return_error", "-brief"}, "TLSv1.3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path, err := exec.LookPath(name)
			if err != nil {
				t.Skip(err)
			}
			out, err := exec.CommandContext(t.Context(), path, test.args...).CombinedOutput()
			if bytes.Contains(out, []byte("Unrecognized option")) {
				t.Skipf("%s was built without TLS", path)
			}
			if err != nil || !bytes.Contains(out, []byte(test.want)) {
				t.Errorf("%v, %s; want %q", err, out, test.want)
			}
		})
	}
}
