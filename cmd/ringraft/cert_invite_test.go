package main

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/server"
)

// TestNewNodeGetsItsCertificateWithAToken, once, and joins with it. Later the certificate is revoked.
func TestNewNodeGetsItsCertificateWithAToken(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca, own := filepath.Join(dir, "ca"), filepath.Join(dir, "n2")
	for _, args := range [][]string{{"ca"}, {"node", "n1"}, {"user", "ops"}} {
		if got := (invocation{}).run(t, append(append([]string{"cert"}, args...), "--dir", ca)...); got.code != exitDone {
			t.Fatal(got)
		}
	}
	n1 := startNode(t, server.Config{Certs: filepath.Join(ca, "node-n1")})
	ops := invocation{env: map[string]string{"RINGRAFT_ENDPOINTS": n1.Native(), "RINGRAFT_CERTS": filepath.Join(ca, "user-ops")}}
	if got := ops.run(t, "user", "add", "ops", "--may", "admin"); got.code != exitDone { // from now on, strangers may do nothing
		t.Fatal(got)
	}
	accept := func(token, out string) outcome {
		return invocation{}.run(t, "cert", "accept", token, "--endpoints", n1.Native(), "--out", out)
	}
	ops.run(t, "cert", "invite", "n2", "--dir", ca, "--valid", "1s").check(t, exitUsage, "", "--valid is 1s")
	invited := ops.run(t, "cert", "invite", "n2", "--dir", ca)
	token := strings.TrimSpace(invited.out)
	if invited.code != exitDone || !strings.HasPrefix(token, "rj_") {
		t.Fatal(invited)
	}
	accept(token[:len(token)-1], own).check(t, exitUsage, "", "the token is wrong")
	accept(token, ca).check(t, exitFailed, "", "is there already") // and the token still works
	accept(token, own).check(t, exitDone, own+"\n", "")
	accept(token, own+"-again").check(t, exitFailed, "", "was already used")

	startNode(t, server.Config{ID: "n2", Certs: own, Join: []string{peerOf(t, n1, filepath.Join(ca, "user-ops"))}})

	ops.run(t, "cert", "revoke", own).check(t, exitDone, "", "the certificate of node n2 is revoked")
	invocation{env: map[string]string{"RINGRAFT_ENDPOINTS": n1.Native()}}.run(t, "get", "k", "--certs", own).check(t, exitUnavailable, "", "bad certificate")
}

// startNode starts a node, and waits until it serves.
func startNode(t *testing.T, cfg server.Config) *server.Node {
	t.Helper()
	cfg.StopTimeout = 100 * time.Millisecond // some have no majority in the end
	n, err := server.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close() })
	if err := n.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	return n
}

// peerOf returns where the only node of a cluster listens for other nodes.
func peerOf(t *testing.T, n *server.Node, certs string) string {
	t.Helper()
	tls, err := client.LoadCerts(certs, nil)
	if err != nil {
		t.Fatal(err)
	}
	c, err := client.New(t.Context(), client.Config{Endpoints: []string{n.Native()}, TLS: tls})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	m, err := c.Map(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return m.Nodes[0].Peer
}

// TestNodeJoinsWithAnyCertificateOfTheCluster, without a token. When it is removed, the certificate is revoked, and the node ends. It
// comes back with another one.
func TestNodeJoinsWithAnyCertificateOfTheCluster(t *testing.T) {
	t.Parallel()
	ca := t.TempDir()
	again := filepath.Join(ca, "again")
	for _, args := range [][]string{{"ca"}, {"node", "n1"}, {"node", "n2"}, {"node", "n2", "--out", again}, {"user", "ops"}} {
		if got := (invocation{}).run(t, append(append([]string{"cert"}, args...), "--dir", ca)...); got.code != exitDone {
			t.Fatal(got)
		}
	}
	own, user := filepath.Join(ca, "node-n2"), filepath.Join(ca, "user-ops")
	n1 := startNode(t, server.Config{Certs: filepath.Join(ca, "node-n1"), Groups: 1, Replicas: 1})
	peer := peerOf(t, n1, user)
	n2 := startNode(t, server.Config{ID: "n2", Certs: own, Join: []string{peer}})
	ops := invocation{env: map[string]string{"RINGRAFT_ENDPOINTS": n1.Native()}}
	ops.run(t, "get", "k", "--certs", own).check(t, exitNotFound, "", "not found")
	for _, verb := range []string{"drain", "remove"} {
		if got := ops.run(t, "cluster", verb, "n2", "--certs", user); got.code != exitDone {
			t.Fatal(got)
		}
	}
	ops.run(t, "get", "k", "--certs", own).check(t, exitUnavailable, "", "bad certificate")
	<-n2.Done()
	if err := n2.Close(); err == nil || !strings.Contains(err.Error(), "removed from the cluster") {
		t.Errorf("the removed node ends: %v", err)
	}
	startNode(t, server.Config{ID: "n2", Certs: again, Join: []string{peer}})
}
