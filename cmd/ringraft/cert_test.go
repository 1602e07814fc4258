package main

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/bench"
	"github.com/ringraft/ringraft/server"
)

func TestCertificatesAreMadeInOneStepEach(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "certs")
	run := func(args ...string) outcome { return invocation{}.run(t, append([]string{"cert"}, args...)...) }
	run("node", "n1", "--dir", dir).check(t, exitFailed, "", "make one with ringraft cert ca")
	run("ca", "--dir", dir).check(t, exitDone, dir+"\n", "")
	run("ca", "--dir", dir).check(t, exitFailed, "", "is there already")
	run("node", "n1", "10.0.0.1", "--dir", dir).check(t, exitDone, filepath.Join(dir, "node-n1")+"\n", "")
	run("node", "n1", "--dir", dir).check(t, exitFailed, "", "is there already")
	run("node", "n1", "--dir", dir, "--out", dir+"2").check(t, exitDone, dir+"2\n", "")
	run("user", "app", "--dir", dir).check(t, exitDone, filepath.Join(dir, "user-app")+"\n", "")
	run("user", "a/b", "--dir", dir).check(t, exitFailed, "", "must have 1 to 64")
	run("user", "b", "--dir", dir, "--days", "0").check(t, exitUsage, "", "--days is 0")
}

func TestSecureDevClusterKeepsItsCertificates(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	var first []byte
	for range 2 {
		d := &devCluster{data: data, nodes: []*devNode{{id: "n1"}, {id: "n2"}}}
		if err := d.secure(); err != nil {
			t.Fatal(err)
		}
		own := filepath.Join(data, "certs", "node-n2")
		if got := d.nodes[1].args; !slices.Equal(got, []string{"--certs", own}) {
			t.Errorf("n2 is started with %q", got)
		}
		if tour := d.tour(); !strings.Contains(tour, "export RINGRAFT_CERTS="+d.certs+"\n") || !strings.Contains(tour, "https://") {
			t.Errorf("the tour is %s", tour)
		}
		text, err := os.ReadFile(filepath.Join(own, "tls.crt"))
		if err != nil || first != nil && !bytes.Equal(text, first) {
			t.Errorf("the certificate has changed, or %v", err)
		}
		first = text
	}
}

// TestCommandsTalkTLS: the certificates come from the flag or from the environment.
func TestCommandsTalkTLS(t *testing.T) {
	t.Parallel()
	d := &devCluster{data: t.TempDir(), nodes: []*devNode{{id: "n1"}}}
	if err := d.secure(); err != nil {
		t.Fatal(err)
	}
	n, err := server.New(server.Config{Certs: d.nodes[0].args[1], Redis: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if err := n.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	env := map[string]string{"RINGRAFT_ENDPOINTS": n.Native()}
	invocation{env: env}.run(t, "set", "k", "v", "--certs", d.certs).check(t, exitDone, "version 1\n", "")
	invocation{env: env}.run(t, "get", "k", "--certs", t.TempDir()).check(t, exitUsage, "", "--certs: ")
	env["RINGRAFT_CERTS"] = d.certs
	for _, door := range [][]string{{"--wire"}, {"--resp", n.Redis()}, nil} {
		args := append([]string{"bench", "--op", "get", "--keys", "10", "--clients", "2", "--requests", "20", "--warmup", "0s"}, door...)
		var r bench.Result
		o := invocation{env: env}.run(t, args...)
		if o.parse(t, &r); r.OK != 20 {
			t.Errorf("%q: %d requests are answered: %s", args, r.OK, o.err)
		}
	}
	invocation{env: env}.run(t, "get", "k").check(t, exitDone, "v", "")
}

func TestCertClusterWritesNothingAfterAMistake(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for arg, message := range map[string]string{"n2": "ID=HOST", "n2=b:7411": "without a port", "n2=b,n3=c": "ID=HOST", "../n2=b": "ID=HOST", "n1=b": "twice"} {
		invocation{}.run(t, "cert", "cluster", "--dir", dir, "n1=a", arg).check(t, exitUsage, "", message)
	}
	invocation{}.run(t, "cert", "cluster", "--dir", dir, "n1=a", "n2=b,::1").check(t, exitDone, dir+"/node-n1\n"+dir+"/node-n2\n", "")
}
