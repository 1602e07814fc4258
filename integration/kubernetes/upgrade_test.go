package kubernetes_test

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

const release150 = "8ddec087"

// TestAnOpenReleaseOf150GetsAPassword follows the steps of the changelog while clients write.
func TestAnOpenReleaseOf150GetsAPassword(t *testing.T) {
	t.Parallel()
	n := newNamespace(t)
	shell{}.script(t, `
		git archive --prefix old/ "$2" `+chart+` deploy/prometheus | tar -x -C "$1"
		`+rig+`/pack.sh ringraft:released "$3" >"$1/old/image.tar"
		`+rig+`/load.sh "$1/old/image.tar"`, n.dir, release150, cluster.ProgramAt(t, release150))
	n.run(t, "helm", "install", "ringraft", "old/"+chart, "--set", smallPods+",certs.generate=true,image.tag=released")
	r := &release{namespace: n, tls: trusting(t, n.secret(t, "ringraft-ca-cert", "ca.crt")), password: "the-password-of-the-clients"}
	r.awaitPods(t)
	newImage := []string{"--set", "image.tag=" + chartVersion(t)}
	if err := r.tryUpgrade(newImage...); err == nil || !strings.Contains(err.Error(), "protectedMode") {
		t.Fatalf("an upgrade without a choice: %v, want a refusal", err)
	}

	r.awaitReply(t, "OK", "", "", "ACL", "SETUSER", "default", "on", "nopass", "~*", "&*", "+@all")
	writes := r.countWrites(t)
	n.setPassword(t, "own", r.password)
	r.upgrade(t, append(newImage, "--set", "password.secret=own")...)
	writes.awaitProgress(t)
	r.awaitCommand(t, "cluster", "upgrade", "--maxmemory-policy", "noeviction")
	r.awaitReply(t, "NOAUTH", "", "", "GET", "k")
}
