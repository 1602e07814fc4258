package server

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/issuer"
	"github.com/ringraft/ringraft/transport/certs"
)

// writeCompanyCertificate writes a self-signed certificate with its key, and returns a client that trusts it and shows it.
func writeCompanyCertificate(t *testing.T, path string) *tls.Config {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	succeed(t, err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "company"}, NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	succeed(t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	succeed(t, err)
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})...)
	succeed(t, os.WriteFile(path, text, 0o600))
	cfg := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}}}
	cfg.RootCAs.AppendCertsFromPEM(text)
	return cfg
}

// expectOverTLS fails unless the replies to a line, or the error, contain want.
func expectOverTLS(t *testing.T, address string, cfg *tls.Config, line, want string) {
	t.Helper()
	var text []byte
	conn, err := tls.Dial("tcp", address, cfg)
	if err == nil {
		defer conn.Close()
		succeed(t, conn.SetDeadline(time.Now().Add(localPatience)))
		fmt.Fprintln(conn, line+"\nQUIT")
		text, err = io.ReadAll(conn)
	}
	if got := fmt.Sprintf("%s %v", text, err); !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want %q in it", line, got, want)
	}
}

func TestRedisClientsNeedNoTLSBesideNodesWithTLS(t *testing.T) {
	t.Parallel()
	own := issuer.New(t).Issue(certs.Name{Node: "n1"}, time.Hour)
	n := startReady(t, Config{Certs: own, RedisTLS: "off", Redis: anyPort, Sentinel: anyPort})
	succeed(t, replies(t, n.Redis(), "PING", "+PONG"))
	succeed(t, replies(t, n.Sentinel(), "PING", "+PONG"))
	expectOverTLS(t, n.Native(), &tls.Config{RootCAs: x509.NewCertPool()}, "PING", "unknown authority")
}

func TestRedisPortsHaveTheirOwnCertificate(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "company.pem")
	app := writeCompanyCertificate(t, path)
	app.MaxVersion = tls.VersionTLS12
	cfg := Config{
		Redis: anyPort, Sentinel: anyPort, RedisAlso: []string{anyPort}, RedisPlain: []string{anyPort},
		RedisCert: path, RedisKey: path, RedisCA: path, RedisClientAuth: "yes",
	}
	expectOverTLS(t, startReady(t, cfg).Redis(), app, "PING", "protocol version")
	cfg.RedisMinTLS = "1.2"
	n := startReady(t, cfg)
	for _, address := range []string{n.Redis(), n.Sentinel(), n.cfg.RedisAlso[0]} {
		expectOverTLS(t, address, app, "PING", "+PONG")
		expectOverTLS(t, address, &tls.Config{RootCAs: app.RootCAs}, "PING", "certificate required")
	}
	succeed(t, replies(t, n.cfg.RedisPlain[0], "PING", "+PONG"))

	succeed(t, os.Remove(path))
	n.ReloadCertificates()
	expectOverTLS(t, n.Redis(), app, "PING", "+PONG")
	renewed := writeCompanyCertificate(t, path)
	n.ReloadCertificates()
	expectOverTLS(t, n.Redis(), renewed, "PING", "+PONG")
}

func TestOnlyTheClustersCANamesUsersAndNodes(t *testing.T) {
	t.Parallel()
	cluster := issuer.New(t)
	company := issuer.New(t)
	companyNode := company.Issue(certs.Name{Node: "n2"}, time.Hour)
	n := startReady(t, Config{
		Certs: cluster.Issue(certs.Name{Node: "n1"}, time.Hour), Redis: anyPort, RequirePass: "secret", RedisCA: filepath.Join(companyNode, "ca.crt"),
	})
	showing := func(dir string) *tls.Config {
		cfg, err := client.LoadCerts(dir, nil)
		succeed(t, err)
		cfg.RootCAs = n.certs.Client().RootCAs
		return cfg
	}
	admin := certs.Name{User: "default"}
	expectOverTLS(t, n.Redis(), showing(cluster.Issue(admin, time.Hour)), "PING", "+PONG")
	expectOverTLS(t, n.Redis(), showing(company.Issue(admin, time.Hour)), "PING", "bad certificate")
	expectOverTLS(t, n.Native(), showing(companyNode), "PING", "unknown certificate authority")
	cert, err := certs.Read(companyNode)
	succeed(t, err)
	if id, err := n.certs.Node(tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}}); err == nil {
		t.Errorf("the company's certificate passes as node %s", id)
	}
}
