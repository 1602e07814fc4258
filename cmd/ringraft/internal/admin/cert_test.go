package admin

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/server"
)

func TestCertificatesAreMadeInOneStepEach(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "certs")
	run := func(args ...string) clitest.Outcome {
		return clitest.Invocation{}.Run(t, append([]string{"cert"}, args...)...)
	}
	run("node", "n1", "--dir", dir).Check(t, console.ExitFailed, "", "make one with ringraft cert ca")
	run("ca", "--dir", dir).Check(t, console.ExitDone, dir+"\n", "")
	run("ca", "--dir", dir).Check(t, console.ExitFailed, "", "is there already")
	run("node", "n1", "10.0.0.1", "--dir", dir).Check(t, console.ExitDone, filepath.Join(dir, "node-n1")+"\n", "")
	run("node", "n1", "--dir", dir).Check(t, console.ExitFailed, "", "is there already")
	run("node", "n1", "--dir", dir, "--out", dir+"2").Check(t, console.ExitDone, dir+"2\n", "")
	run("user", "app", "--dir", dir).Check(t, console.ExitDone, filepath.Join(dir, "user-app")+"\n", "")
	run("user", "a/b", "--dir", dir).Check(t, console.ExitFailed, "", "must have 1 to 64")
	run("user", "b", "--dir", dir, "--days", "0").Check(t, console.ExitUsage, "", "--days is 0")
}

func TestCertClusterWritesNothingAfterAMistake(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for arg, message := range map[string]string{"n2": "ID=HOST", "n2=b:7411": "without a port", "n2=b,n3=c": "ID=HOST", "../n2=b": "ID=HOST", "n1=b": "twice"} {
		clitest.Invocation{}.Run(t, "cert", "cluster", "--dir", dir, "n1=a", arg).Check(t, console.ExitUsage, "", message)
	}
	clitest.Invocation{}.Run(t, "cert", "cluster", "--dir", dir, "n1=a", "n2=b,::1").Check(t, console.ExitDone, dir+"/node-n1\n"+dir+"/node-n2\n", "")
}

// TestNewNodeGetsItsCertificateWithAToken, once, and joins with it. Later the certificate is revoked.
func TestNewNodeGetsItsCertificateWithAToken(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca, own := filepath.Join(dir, "ca"), filepath.Join(dir, "n2")
	for _, args := range [][]string{{"ca"}, {"node", "n1"}, {"user", "ops"}} {
		if got := (clitest.Invocation{}).Run(t, append(append([]string{"cert"}, args...), "--dir", ca)...); got.Code != console.ExitDone {
			t.Fatal(got)
		}
	}
	n1 := clitest.StartNode(t, server.Config{Certs: filepath.Join(ca, "node-n1")})
	ops := clitest.Invocation{Env: map[string]string{"RINGRAFT_ENDPOINTS": n1.Native(), "RINGRAFT_CERTS": filepath.Join(ca, "user-ops")}}
	if got := ops.Run(t, "user", "add", "ops", "--may", "admin"); got.Code != console.ExitDone { // from now on, strangers may do nothing
		t.Fatal(got)
	}
	accept := func(token, out string) clitest.Outcome {
		return clitest.Invocation{}.Run(t, "cert", "accept", token, "--endpoints", n1.Native(), "--out", out)
	}
	ops.Run(t, "cert", "invite", "n2", "--dir", ca, "--valid", "1s").Check(t, console.ExitUsage, "", "--valid is 1s")
	invited := ops.Run(t, "cert", "invite", "n2", "--dir", ca)
	token := strings.TrimSpace(invited.Out)
	if invited.Code != console.ExitDone || !strings.HasPrefix(token, "rj_") {
		t.Fatal(invited)
	}
	accept(token[:len(token)-1], own).Check(t, console.ExitUsage, "", "the token is wrong")
	accept(token, ca).Check(t, console.ExitFailed, "", "is there already") // and the token still works
	accept(token, own).Check(t, console.ExitDone, own+"\n", "")
	accept(token, own+"-again").Check(t, console.ExitFailed, "", "was already used")

	clitest.StartNode(t, server.Config{ID: "n2", Certs: own, Join: []string{peerOf(t, n1, filepath.Join(ca, "user-ops"))}})

	ops.Run(t, "cert", "revoke", own).Check(t, console.ExitDone, "", "the certificate of node n2 is revoked")
	clitest.Invocation{Env: map[string]string{"RINGRAFT_ENDPOINTS": n1.Native()}}.Run(t, "get", "k", "--certs", own).Check(t, console.ExitUnavailable, "", "bad certificate")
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
	short.Skip(t)
	t.Parallel()
	ca := t.TempDir()
	again := filepath.Join(ca, "again")
	for _, args := range [][]string{{"ca"}, {"node", "n1"}, {"node", "n2"}, {"node", "n2", "--out", again}, {"user", "ops"}} {
		if got := (clitest.Invocation{}).Run(t, append(append([]string{"cert"}, args...), "--dir", ca)...); got.Code != console.ExitDone {
			t.Fatal(got)
		}
	}
	own, user := filepath.Join(ca, "node-n2"), filepath.Join(ca, "user-ops")
	n1 := clitest.StartNode(t, server.Config{Certs: filepath.Join(ca, "node-n1"), Groups: 1, Replicas: 1})
	peer := peerOf(t, n1, user)
	n2 := clitest.StartNode(t, server.Config{ID: "n2", Certs: own, Join: []string{peer}})
	ops := clitest.Invocation{Env: map[string]string{"RINGRAFT_ENDPOINTS": n1.Native()}}
	ops.Run(t, "get", "k", "--certs", own).Check(t, console.ExitNotFound, "", "not found")
	for _, verb := range []string{"drain", "remove"} {
		if got := ops.Run(t, "cluster", verb, "n2", "--certs", user); got.Code != console.ExitDone {
			t.Fatal(got)
		}
	}
	ops.Run(t, "get", "k", "--certs", own).Check(t, console.ExitUnavailable, "", "bad certificate")
	<-n2.Done()
	if err := n2.Close(); err == nil || !strings.Contains(err.Error(), "removed from the cluster") {
		t.Errorf("the removed node ends: %v", err)
	}
	clitest.StartNode(t, server.Config{ID: "n2", Certs: again, Join: []string{peer}})
}
